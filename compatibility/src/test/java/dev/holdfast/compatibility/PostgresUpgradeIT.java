package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the CLI of d6de9ce beside current clients, on the objects that it has created. */
@Tag("full")
class PostgresUpgradeIT {
    private static final LockRequest LOCK = LockRequest.of("x");

    @Test
    void tokensRiseAcrossTokenModesAndAnOldWaiterSurvivesADroppedQueue() throws Exception {
        String jar = Releases.jar("d6de9ce");
        try (Servers servers = Servers.start("postgresql");
                Connection connection = DriverManager.getConnection(
                        "jdbc:postgresql://"
                                + LockOptions.show(servers.nodes().get(0).address()) + "/postgres",
                        "postgres",
                        "test");
                Statement sql = connection.createStatement()) {
            // With a slot and this assumption, the release counts tokens and the current version follows the clock.
            sql.execute("SELECT pg_create_physical_replication_slot('standby')");
            String uri = servers.uri() + "?assume=no-failover&create-table=";
            List<Long> tokens = new ArrayList<>(List.of(token(run(jar, uri + "true"))));
            try (LockClient counting = LockProviders.open(uri + "false&tokens=counter")) {
                tokens.add(counting.call(LOCK, Lease::token));
                try (LockClient clock = LockProviders.open(uri + "false")) {
                    Lease held = clock.acquire(LOCK);
                    tokens.add(held.token());
                    sql.execute("UPDATE holdfast_locks SET waiters = ARRAY(SELECT 'dead:' || generate_series(1, 500))");
                    Process waiter = run(jar, uri + "false");
                    Wait.until(
                            "the old client waits",
                            () -> clock.inspect("x")
                                            .orElseThrow()
                                            .waiters()
                                            .orElseThrow()
                                            .size()
                                    > 500);
                    held.release();
                    clock.run(LOCK.waitUpTo(Duration.ofSeconds(20)), lease -> tokens.add(lease.token()));
                    // Either of the two may have come first.
                    tokens.add(token(waiter));
                    tokens.subList(3, 5).sort(Comparator.naturalOrder());
                }
                tokens.add(counting.call(LOCK, Lease::token));
            }
            assertThat(tokens).startsWith(1L, 2L).isSorted().doesNotHaveDuplicates();
            assertThat(tokens.get(2)).isGreaterThan(1_000_000_000_000_000L);
        }
    }

    private static Process run(String jar, String uri) throws Exception {
        return Jvm.java("-jar", jar)
                .with("run", "--name", "x", "--wait", "30s", uri, "--", "sh", "-c", "echo $HOLDFAST_TOKEN")
                .builder()
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
    }

    private static long token(Process process) throws Exception {
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).isZero();
        return Long.parseLong(output.strip());
    }
}
