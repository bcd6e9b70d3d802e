package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.Background;
import java.sql.Connection;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests that tokens keep rising when the sequence starts again. */
class PostgresTokensIT extends SchemaPerTest {
    private static final String DROP = "DROP TABLE holdfast_locks; DROP SEQUENCE holdfast_tokens";

    private static long tokenOfNewClient(LockOptions.Builder options) throws Exception {
        try (LockClient client = TestServer.open(options)) {
            return client.call(LOCK.waitUpTo(Duration.ofSeconds(20)), Lease::token);
        }
    }

    @Test
    void anUnusedSequenceStartsAboveTheTokensOfItsPredecessor() throws Exception {
        long before = tokenOfNewClient(server.options());
        LockOptions.Builder role = newRole();
        server.run(
                DROP,
                PostgresSchema.script(),
                "GRANT SELECT, INSERT, UPDATE, DELETE ON holdfast_locks TO " + schema,
                "GRANT UPDATE ON holdfast_tokens TO " + schema);
        assertThat(tokenOfNewClient(role)).isGreaterThan(before);
    }

    @Test
    void aCountedSequenceStaysSmall() throws Exception {
        assertThat(tokenOfNewClient(server.options().option("tokens", "counter")))
                .isEqualTo(1);
        assertThat(tokenOfNewClient(server.options())).isLessThan(10);
    }

    @Test
    void clientsThatStartTogetherGrantNoSmallToken() throws Exception {
        long before = tokenOfNewClient(server.options());
        server.run(DROP);
        List<CompletableFuture<Long>> tokens = Stream.generate(
                        () -> Background.start(() -> tokenOfNewClient(server.options())))
                .limit(6)
                .toList();
        assertThat(tokens.stream().map(CompletableFuture::join))
                .doesNotHaveDuplicates()
                .allMatch(token -> token > before);
    }

    @Test
    void aClientOpensWhileAGrantIsUncommitted() throws Exception {
        long before = tokenOfNewClient(server.options());
        Connection grant = transaction("SELECT holdfast_apply_v1('try', 'holdfast', 'other', 'owner', 1000, NULL)");
        assertThat(tokenOfNewClient(server.options())).isGreaterThan(before);
        grant.rollback();
    }

    @Test
    void aRunningClientContinuesAboveADroppedSequence() throws Exception {
        LockClient client = client();
        long before = client.call(LOCK, Lease::token);
        server.run(DROP);
        assertThat(client.call(LOCK, Lease::token)).isGreaterThan(before);
    }

    /** The new server of an upgrade by logical replication had a trial run, and the old one granted after it. */
    @Test
    void aSequenceThatWasTriedEarlierCatchesUpWithTheClock() throws Exception {
        long before = tokenOfNewClient(server.options());
        server.run("SELECT setval('holdfast_tokens', " + (before - 1_000_000) + ")");
        assertThat(tokenOfNewClient(server.options())).isGreaterThan(before);
    }
}
