package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code inspect} and {@code revoke}. */
class MySqlInspectionIT {
    private final TestServer server = TestServer.shared();

    @BeforeAll
    static void createUsersWithoutProcessPrivilege() throws Exception {
        TestServer.shared()
                .run(
                        "CREATE USER IF NOT EXISTS limited IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                        "GRANT ALL ON app.* TO limited",
                        "CREATE USER IF NOT EXISTS observer IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                        "GRANT ALL ON app.* TO observer",
                        "GRANT SELECT ON performance_schema.* TO observer");
    }

    private LockOptions.Builder oneSession(String user) {
        return server.options().user(user).option("sessions", "1").option("assume", "no-failover");
    }

    private static LockStatus.Holder holder(LockClient client, String name) throws InterruptedException {
        return client.inspect(name).orElseThrow().holder().orElseThrow();
    }

    private static String ownerId(LockClient client, String name) throws InterruptedException {
        return holder(client, name).id();
    }

    /** The server shows a user its own connections, and those of others only with a privilege. */
    @ParameterizedTest
    @CsvSource({
        "limited, root, '[^ :]+:\\d+'",
        "limited, limited, '[^ :]+:\\d+'",
        "root, observer, '[^ :]+'",
        "root, limited, ''"
    })
    void labelIsTheClientAddressIfTheUserMaySeeIt(String holdingUser, String inspectingUser, String address)
            throws Exception {
        try (LockClient holder = open(oneSession(holdingUser));
                LockClient operator = open(oneSession(inspectingUser));
                Lease held = holder.acquire(request("address"))) {
            String label = holder(operator, held.name()).label().orElse("");
            assertThat(label).matches(address);
            assertThat(server.queryNumber("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE ID="
                            + server.holder("address") + " AND HOST LIKE '" + label + "%'"))
                    .isOne();
            // The holder's own user sees the port, whichever form the operator saw, but may not see the event.
            String id = ownerId(operator, held.name());
            assertThat(holder.revoke(held.name(), id + "0")).isFalse();
            assertThat(holder.revoke(held.name(), id.replaceAll(", event \\d+", "")))
                    .isTrue();
        }
    }

    @Test
    void ownerIdRevokesWithoutItsAddress() throws Exception {
        try (LockClient holder = open();
                LockClient operator = open()) {
            Lease held = holder.acquire(request("short-id"));
            LockStatus.Holder shown = holder(operator, "short-id");
            String id = shown.id().replace(" from " + shown.label().orElseThrow(), "");
            assertThat(id).matches("connection \\d+, event \\d+");
            assertThat(operator.revoke("short-id", id)).isTrue();
            Wait.until("the lease is lost", () -> !held.isHeld());
        }
    }

    @Test
    void bareConnectionIdWithAnAddressSparesTheOtherLocksOfTheSameClient() throws Exception {
        try (LockClient client = open(oneSession("limited").option("fencing", "none"))) {
            Lease held = client.acquire(request("bare-own"));
            Lease other = client.acquire(request("bare-own-2"));
            String id = ownerId(client, "bare-own");
            assertThat(id).matches("connection \\d+ from .+");
            assertThat(client.locksRevokedWith("bare-own", id)).isEmpty();
            assertThat(client.revoke("bare-own", id)).isTrue();
            Wait.until("the lease is lost", () -> !held.isHeld());
            assertThat(other.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @ParameterizedTest
    @CsvSource({"root, counter", "root, none", "limited, counter"})
    void ownerIdOfAReleasedLeaseRevokesNothing(String user, String fencing) throws Exception {
        try (LockClient holder = open(oneSession(user).option("fencing", fencing));
                LockClient operator = open(oneSession(user).option("fencing", fencing))) {
            Lease lease = holder.acquire(request("reused"));
            // Enough rounds for the session to switch to prepared statements.
            for (int i = 0; i < 20; i++) {
                String released = ownerId(operator, "reused");
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
                lease = holder.acquire(request("reused"));
                assertThat(operator.revoke("reused", released)).isFalse();
                assertThat(holder.revoke("reused", released)).isFalse();
                assertThat(ownerId(operator, "reused")).isNotEqualTo(released);
            }
            assertThat(operator.revoke("reused", ownerId(operator, "reused"))).isTrue();
            Wait.until("the lock is free", () -> server.isFree("reused"));
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
        }
    }

    @Test
    void leaseIdIsRefused() throws Exception {
        try (LockClient holder = open();
                LockClient operator = open()) {
            Lease held = holder.acquire(request("lease-id"));
            for (LockClient client : List.of(holder, operator)) {
                assertThatThrownBy(() -> client.revoke("lease-id", held.id()))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContainingAll("lease-id", "Lease.id()", "lease table");
            }
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void bareConnectionIdRevokesWhateverThatConnectionHolds() throws Exception {
        try (LockClient holder = open();
                LockClient operator = open()) {
            Lease held = holder.acquire(request("bare"));
            assertThat(operator.revoke("bare", "connection " + server.holder("bare") + "0"))
                    .isFalse();
            assertThat(operator.revoke("bare", "connection " + server.holder("bare")))
                    .isTrue();
            Wait.until("the lease is lost", () -> !held.isHeld());
        }
    }

    @Test
    void otherLocksOfTheSessionAreListed() throws Exception {
        try (LockClient holder = open(oneSession("limited"));
                LockClient operator = open();
                LockClient limited = open(oneSession("limited"));
                Lease target = holder.acquire(request("target"))) {
            String id = ownerId(operator, target.name());
            assertThat(operator.locksRevokedWith("target", id)).isEmpty();
            try (Lease other = holder.acquire(request("by'stander, \u00e9"))) {
                Wait.until(
                        "the name is published",
                        () -> operator.locksRevokedWith("target", id).equals(List.of(other.name())));
                assertThat(operator.locksRevokedWith("target", "connection 1")).isEmpty();
                assertThat(limited.locksRevokedWith("target", ownerId(limited, "target")))
                        .singleElement()
                        .asString()
                        .contains("cannot be listed", "performance_schema");
            }
        }
    }

    @Test
    void locksWithoutAPublishedNameAreListedByHash() throws Exception {
        try (LockClient operator = open();
                Connection holder = server.admin();
                Statement statement = holder.createStatement()) {
            statement.execute(
                    "DO GET_LOCK('" + TestServer.lock("old") + "',0), GET_LOCK('" + TestServer.lock("old-2") + "',0)");
            assertThat(operator.locksRevokedWith("old", ownerId(operator, "old")))
                    .singleElement()
                    .asString()
                    .startsWith(TestServer.lock("old-2"));
        }
    }

    @ParameterizedTest
    @CsvSource({"1", "2"})
    void revokingALockOfTheSameClientSparesItsOtherLocks(String sessions) throws Exception {
        try (LockClient a = open(server.options().option("sessions", sessions));
                LockClient b = open()) {
            Lease held = a.acquire(request("own"));
            Lease second = a.acquire(request("own-2"));
            Lease third = a.acquire(request("own-3"));
            assertThat(server.holder("own-3")).isEqualTo(server.holder("own"));
            String id = ownerId(a, "own");
            assertThat(a.locksRevokedWith("own", id)).isEmpty();
            assertThat(a.revoke("own", "connection 1")).isFalse();
            assertThat(a.revoke("own", id)).isTrue();
            Wait.until("the lease is lost", () -> !held.isHeld());
            b.acquire(request("own")).close();
            assertThat(a.revoke("own", id)).isFalse();
            assertThat(second.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(third.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @ParameterizedTest
    @CsvSource({"inspect", "revoke", "locksRevokedWith"})
    void callEndsAtItsDeadline(String call) throws Exception {
        try (Link link = Link.to(server::address)) {
            LockBackend backend = new MySqlLockProvider()
                    .open(TestServer.options(link.address()).build(), Wait.TIME);
            try {
                Inspection inspection = (Inspection) backend;
                link.hold();
                long from = Wait.TIME.nanoTime();
                long deadline = Wait.inMillis(300);
                assertThatThrownBy(() -> {
                            switch (call) {
                                case "inspect" -> inspection.inspect("silent", deadline);
                                case "revoke" -> inspection.revoke("silent", "connection 1", deadline);
                                default -> inspection.locksRevokedWith("silent", "connection 1", deadline);
                            }
                        })
                        .isInstanceOf(BackendException.class);
                assertThat(Wait.since(from)).as("rule P1").isLessThan(Clients.limit(from, Duration.ofMillis(500)));
            } finally {
                backend.close();
            }
        }
    }
}
