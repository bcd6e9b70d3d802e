package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.testing.Wait;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a client does not take other locks than its schema's other clients, on one kind of server. */
abstract class ModesContract extends LeaseTableFixture {
    ModesContract(TestServer server) {
        super(server);
    }

    private LockOptions.Builder noMode() {
        return TestServer.defaultOptions(server.address());
    }

    private static void assertRefused(ThrowingCallable open, String... message) {
        assertThatThrownBy(open).isInstanceOf(LockConfigurationException.class).hasMessageContainingAll(message);
    }

    @Test
    void aNewSchemaGetsTheLeaseTable() throws Exception {
        try (LockClient first = Clients.open(noMode());
                Lease held = first.acquire(JOB);
                LockClient second = Clients.open(noMode());
                LockClient stating = open()) {
            assertThat(first.guarantees().hold()).isEqualTo(HoldModel.LEASE);
            assertThat(second.tryAcquire(JOB)).isEmpty();
            assertThat(stating.tryAcquire(JOB)).isEmpty();
            assertThat(server.query("SELECT owner FROM holdfast_lease")).containsExactly(held.id());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"true", "lazy", "false"})
    void aClientThatStatesNoModeRefusesASchemaOfNamedLocks(String createTable) throws Exception {
        Clients.open(server.options()).close();
        LockOptions.Builder options = noMode().option("create-table", createTable);
        LockOptions borrowing =
                LockOptions.builder("mysql").option("create-table", createTable).build();

        assertRefused(() -> Clients.open(options), "holdfast_token", "; set lease-table=false (");
        assertRefused(
                () -> LockClient.open(MySqlLockProvider.on(server.dataSource()), borrowing), "set lease-table=false");
        assertThat(server.query("SHOW TABLES LIKE 'holdfast_lease%'")).isEmpty();

        server.createLeaseTables();
        assertRefused(() -> Clients.open(options), "both", "set lease-table=false if");
    }

    @ParameterizedTest
    @ValueSource(strings = {"true", "lazy"})
    void aUserWhoCannotSeeTheTablesIsAskedForTheMode(String createTable) throws Exception {
        Clients.open(server.options()).close();
        server.run("CREATE TABLE holdfast_lease_copy (id INT)", "GRANT SELECT ON holdfast_lease_copy TO " + USER);

        assertRefused(
                () -> Clients.open(noMode().user(USER).option("create-table", createTable)),
                "cannot see",
                "set lease-table=false if");
    }

    @Test
    void aUserWithOnlyTheLeaseTablesNeedsNoMode() throws Exception {
        open().close();
        for (String table : List.of("holdfast_lease", "holdfast_lease_floor")) {
            server.run("GRANT SELECT, INSERT, UPDATE, DELETE ON " + table + " TO " + USER);
        }
        try (LockClient client = Clients.open(noMode().user(USER))) {
            assertThat(tokenOf(client, JOB)).isPositive();
        }
    }

    @Test
    void theLeaseTablesAreNotCreatedBesideThoseOfNamedLocks() throws Exception {
        try (LockClient lazy = Clients.open(noMode().option("create-table", "lazy"))) {
            Clients.open(server.options()).close();

            assertThatThrownBy(() -> tokenOf(lazy, JOB)).hasMessageContaining("set lease-table=false");
        }
        assertRefused(this::open, "holdfast_token", "docs/migration.md");
        assertThat(server.query("SHOW TABLES LIKE 'holdfast_lease%'")).isEmpty();
    }

    /** The refusal of an option such as fencing=none sends a user here. */
    @ParameterizedTest
    @ValueSource(strings = {"counter", "none"})
    void namedLocksRefuseASchemaThatHasOnlyTheLeaseTables(String fencing) throws Exception {
        open().close();

        assertRefused(
                () -> Clients.open(server.options().option("fencing", fencing)), "holdfast_lease", "docs/migration.md");
        assertThat(server.query("SHOW TABLES LIKE 'holdfast_token'")).isEmpty();
    }

    @Test
    void clientsThatStateTheirModesShareASchemaDuringAMigration() throws Exception {
        server.createLeaseTables();

        try (LockClient named = Clients.open(server.options());
                LockClient table = open()) {
            named.run(
                    JOB,
                    old -> table.run(
                            JOB,
                            next -> assertThat(old.isHeld() && next.isHeld()).isTrue()));
        }
    }

    @Test
    @Tag("full")
    void namedLocksWithoutATableStopWhenTheLeaseTableAppears() throws Exception {
        try (LockClient named =
                        Clients.open(server.options().option("fencing", "none").option("create-table", "false"));
                Lease held = named.acquire(LockRequest.of("held"))) {
            Clients.open(noMode()).close();

            Wait.until(
                    "the client refuses",
                    () -> catchThrowable(() -> named.run(JOB, lease -> {})) instanceof LockRefusedException);

            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }
}
