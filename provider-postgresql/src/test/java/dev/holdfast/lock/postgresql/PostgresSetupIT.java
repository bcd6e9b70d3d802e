package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.testing.Background;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.postgresql.ds.PGSimpleDataSource;

/** Tests credentials, privileges, schemas and the validation of the database objects. */
class PostgresSetupIT extends SchemaPerTest {
    @Test
    void wrongPasswordAndDatabaseAreRefused() {
        assertThatThrownBy(() -> client(server.options().password("wrong-s3cret")))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("check the user, the password")
                .hasMessageNotContaining("s3cret");
        assertThatThrownBy(() -> client(server.options().path("a b?socketFactory=x")))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("\"a b?socketFactory=x\" does not exist");
    }

    @ParameterizedTest
    @ValueSource(strings = {"postgres", "jdbc:postgresql"})
    void pastedUrlsOpen(String scheme) throws Exception {
        LockClient client = closeLater(LockProviders.open(
                scheme + "://" + LockOptions.show(server.node().address()) + "/postgres?user=postgres&password="
                        + TestServer.PASSWORD + "&sslmode=disable&currentSchema=" + schema));
        Lease lease = client.acquire(LOCK);
        assertThat(server.query("SELECT owner FROM holdfast_locks")).containsExactly(lease.id());
    }

    @Test
    void documentedPrivilegesAreNecessaryAndSufficient() throws Exception {
        LockOptions.Builder role = newRole();
        assertThatThrownBy(() -> client(role))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContainingAll(
                        "may not create them; run dev/holdfast/lock/postgresql/schema.sql", "with search_path set to");
        server.run(PostgresSchema.script(), "GRANT SELECT, INSERT ON holdfast_locks TO " + schema);
        assertThatThrownBy(() -> client(role))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining(
                        "lacks UPDATE, DELETE on table holdfast_locks; UPDATE on sequence holdfast_tokens");

        server.run(
                "GRANT UPDATE, DELETE ON holdfast_locks TO " + schema, "GRANT UPDATE ON holdfast_tokens TO " + schema);
        LockClient client = client(role.option("create-table", "false"));
        assertThat(client.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
        client.raiseTokensAbove(1L << 60);
        Lease lease = client.acquire(LOCK);
        assertThat(lease.token()).isEqualTo((1L << 60) + 1);
        assertThat(client.revoke("x", lease.id())).isTrue();
    }

    @Test
    void missingObjectsAreNotCreatedIfThatIsForbidden() throws Exception {
        assertThatThrownBy(() -> client(server.options().option("create-table", "false")))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("create-table is false");
        assertThatThrownBy(() -> client(server.options().option("schema", "absent")))
                .hasMessageContaining("schema absent does not exist");
        assertThatThrownBy(() -> client(server.options().option("schema", "public?password=s3cret")))
                .hasMessageContaining("write &password=")
                .hasMessageNotContaining("s3cret");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "ALTER TABLE holdfast_locks ALTER token TYPE integer | wrong shape",
                "ALTER TABLE holdfast_locks DROP CONSTRAINT holdfast_locks_pkey | wrong shape",
                "ALTER TABLE holdfast_locks SET UNLOGGED | wrong shape",
                "ALTER TABLE holdfast_locks ENABLE ROW LEVEL SECURITY | wrong shape",
                "ALTER SEQUENCE holdfast_tokens CACHE 10 | CACHE 1",
                "ALTER SEQUENCE holdfast_tokens SET UNLOGGED | logged bigint sequence"
            })
    void objectsThatWouldBreakAGuaranteeAreRefused(String change, String problem) throws Exception {
        server.run(PostgresSchema.script(), change);
        assertThatThrownBy(this::client)
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining(problem);
    }

    @Test
    void clientOpensWhileAnotherTransactionBlocksWritesToTheTable() throws Exception {
        client();
        var blocker = transaction("LOCK holdfast_locks IN SHARE MODE");
        LockClient client = client();
        blocker.rollback();
        assertThat(client.acquire(LOCK).isHeld()).isTrue();
    }

    /** The trigger stands for a table that is too large to scan within the role's statement timeout. */
    @Test
    void clientOpensAlthoughTheCleanupFails() throws Exception {
        client().close();
        server.run(
                "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE query_canceled; END $$",
                "CREATE TRIGGER fail BEFORE DELETE ON holdfast_locks EXECUTE FUNCTION fail()");
        LockClient client = client();
        server.run("DROP TRIGGER fail ON holdfast_locks");
        assertThat(client.acquire(LOCK).isHeld()).isTrue();
    }

    @Test
    void clientsThatStartTogetherCreateTheObjectsOnce() {
        List<CompletableFuture<LockClient>> clients = Stream.generate(
                        () -> Background.start(() -> TestServer.open(server.options())))
                .limit(4)
                .toList();
        assertThat(clients)
                .allSatisfy(client -> closeLater(client.join()).acquire(LOCK).release());
    }

    @Test
    void anotherSearchPathDoesNotSilentlyGetASecondTable() throws Exception {
        Lease held = client().acquire(LOCK);
        String other = "\"Other\"\"; --, x\"";
        server.run("CREATE SCHEMA " + other, "ALTER DATABASE postgres SET search_path = " + other);
        assertThatThrownBy(this::client).hasMessageContaining("the lock table is in schema " + schema);
        assertThat(client(server.options().option("schema", schema)).revoke("x", held.id()))
                .isTrue();
        client(server.options().option("schema", schema)).acquire(LOCK);
        try (LockClient separate = TestServer.open(server.options().option("schema", "Other\"; --, x"))) {
            assertThat(separate.acquire(LOCK).isHeld()).isTrue();
        }
        server.run("DROP SCHEMA " + other + " CASCADE");
    }

    @Test
    void severalHostsLowerTheGuaranteesAndLoadBalancingIsRefused() {
        InetSocketAddress address = server.node().address();
        assertThat(client(server.options().hosts(List.of(address, server.node().published())))
                        .guarantees()
                        .safety())
                .isEqualTo(Safety.EFFICIENCY);
        PGSimpleDataSource balanced = server.dataSource();
        balanced.setServerNames(new String[] {address.getHostString(), address.getHostString()});
        balanced.setPortNumbers(new int[] {address.getPort(), address.getPort()});
        balanced.setLoadBalanceHosts(true);
        assertThatThrownBy(() -> LockClient.open(
                        PostgresLockProvider.on(balanced),
                        LockOptions.builder("postgresql").build()))
                .hasMessageContaining("loadBalanceHosts");
    }

    @ParameterizedTest
    @CsvSource({"tls, true", "sslmode, require"})
    void requiredTlsNeverFallsBackToPlainText(String option, String value) {
        assertThatThrownBy(() -> client(server.options().option(option, value)))
                .isInstanceOf(LockRefusedException.class);
    }
}
