package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.mysql.internal.server.SqlSession;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the guarantees under server-wide settings, crashes and demotion. */
class MySqlServerIT {
    private static final TestServer SERVER = TestServer.shared();

    @AfterEach
    void restoreDefaults() throws Exception {
        SERVER.run(
                "SET GLOBAL super_read_only=OFF",
                "SET GLOBAL read_only=OFF",
                "SET GLOBAL innodb_flush_log_at_trx_commit=1");
        SERVER.resetCounters(100);
    }

    private static LockClient open(Require... requires) {
        return LockClient.open(new MySqlLockProvider(), SERVER.options().build(), requires);
    }

    private static LockRequest request(String name) {
        return LockRequest.of(name).lease(Duration.ofSeconds(3));
    }

    /** the counter is committed and synced before a lease is returned. */
    @Test
    @Tag("full")
    void tokensRiseAcrossCrashes() throws Exception {
        try (LockClient a = open(Require.correctness());
                LockClient b = open()) {
            assertThat(a.guarantees().fencing()).isEqualTo(Fencing.DURABLE);
            long highest = 0;
            long highestOther = 0;
            for (int round = 0; round < Profile.current().rounds(2, 6); round++) {
                Lease held = a.acquire(request("crash").waitUpTo(Duration.ofSeconds(20)));
                // These two names share a counter slot.
                try (Lease other = b.acquire(request("BB").waitUpTo(Duration.ofSeconds(20)));
                        Lease sameSlot = b.acquire(request("Aa"))) {
                    assertThat(sameSlot.token()).isGreaterThan(other.token());
                    assertThat(other.token()).isGreaterThan(highestOther);
                    highestOther = sameSlot.token();
                }
                assertThat(held.token()).isGreaterThan(highest);
                highest = held.token();
                List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
                held.onLost(losses::add);
                SERVER.node().kill();
                SERVER.node().restart();
                Wait.until("the old holder is notified", () -> !losses.isEmpty());
                assertThat(held.isHeld()).isFalse();
                try (Lease next = b.acquire(request("crash").waitUpTo(Duration.ofSeconds(20)))) {
                    assertThat(next.token()).isGreaterThan(highest);
                    highest = next.token();
                }
                assertThat(losses).hasSize(1);
            }
        }
    }

    @Test
    void relaxedLogFlushingLowersGuarantees() throws Exception {
        for (String flush : List.of("0", "2")) {
            SERVER.run("SET GLOBAL innodb_flush_log_at_trx_commit=" + flush);
            try (LockClient a = open()) {
                assertThat(a.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
                assertThat(a.guarantees().fencing()).isEqualTo(Fencing.ORDERED);
                assertThat(a.guarantees().tokenOrder()).doesNotContain(Fault.POWER_LOSS);
                assertThat(a.guarantees().tokenOrder().contains(Fault.SERVER_RESTART))
                        .isEqualTo(flush.equals("2"));
                assertThat(a.observations())
                        .anySatisfy(o -> assertThat(o)
                                .contains("innodb_flush_log_at_trx_commit is " + flush)
                                .contains("set innodb_flush_log_at_trx_commit 1"));
            }
            assertThatThrownBy(() -> open(Require.correctness()))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("innodb_flush_log_at_trx_commit is " + flush);
        }
    }

    /** A failed session triggers a new probe. */
    @Test
    void guaranteesAreLoweredAndRestoredWhileOpen() throws Exception {
        try (LockClient a = open(Require.correctness())) {
            Lease held = a.acquire(request("lowered"));
            Lease inOtherSession = a.acquire(request("lowered-too"));
            List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
            inOtherSession.onLost(losses::add);
            SERVER.run("SET GLOBAL innodb_flush_log_at_trx_commit=0");
            SERVER.killHolder("lowered");
            Wait.until("the other holder is notified", () -> !losses.isEmpty());
            assertThat(losses)
                    .singleElement()
                    .extracting(LeaseLoss::cause)
                    .isEqualTo(LeaseLoss.Cause.GUARANTEES_LOWERED);
            assertThat(held.isHeld()).isFalse();
            assertThatThrownBy(() -> a.acquire(request("lowered")))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContaining("innodb_flush_log_at_trx_commit");
            SERVER.run("SET GLOBAL innodb_flush_log_at_trx_commit=1");
            Wait.until("the repair is noticed", () -> {
                try (Lease again = a.acquire(request("lowered"))) {
                    return again.isHeld();
                } catch (LockRefusedException e) {
                    return false;
                }
            });
        }
    }

    @Test
    void readOnlyServerIsRefused() throws Exception {
        SERVER.run("SET GLOBAL super_read_only=ON");
        assertThatThrownBy(MySqlServerIT::open)
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("read-only")
                .hasMessageContaining("primary");
    }

    /** an acquire that gets no token holds nothing. */
    @ParameterizedTest
    @ValueSource(strings = {"counter", "none"})
    void serverThatBecomesReadOnlyRefusesLocks(String fencing) throws Exception {
        try (LockClient a = LockClient.open(
                new MySqlLockProvider(),
                SERVER.options().option("fencing", fencing).build())) {
            a.acquire(request("demoted")).close();
            Lease held = a.acquire(request("held-meanwhile"));
            SERVER.run("SET GLOBAL super_read_only=ON");
            // Another client may hold the lock on the new primary.
            assertThat(held.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
            assertThatThrownBy(() -> a.acquire(request("demoted").waitUpTo(Duration.ofMillis(500))))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("primary");
            assertThat(SERVER.isFree("demoted")).isTrue();
            SERVER.run("SET GLOBAL super_read_only=OFF", "SET GLOBAL read_only=OFF");
            a.acquire(request("demoted")).close();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"fencing=none", "fencing=counter", "require=correctness"})
    void briefReadOnlyPeriodIsRetriedWithinTheWait(String option) throws Exception {
        try (LockClient a =
                LockClient.open(new MySqlLockProvider(), LockOptions.parse(SERVER.namedLocksUri() + "&" + option))) {
            Lease earlier = a.acquire(LockRequest.of("earlier").lease(Duration.ofMinutes(10)));
            SERVER.run("SET GLOBAL super_read_only=ON");
            CompletableFuture<Lease> first =
                    Background.start(() -> a.acquire(request("first").waitForever()));
            Wait.until(
                    "the client has noticed", () -> a.observations().toString().contains("read-only"));
            Wait.until("the lease ends long before its next renewal", () -> !earlier.isHeld());
            CompletableFuture<Lease> second =
                    Background.start(() -> a.acquire(request("second").waitForever()));
            String connections = "SELECT TOTAL_CONNECTIONS FROM performance_schema.users WHERE USER='root'";
            try (Connection admin = SERVER.admin();
                    Statement statement = admin.createStatement()) {
                long before = SqlSession.firstLong(statement.executeQuery(connections));
                Wait.until(
                        "the client has retried on new connections",
                        () -> SqlSession.firstLong(statement.executeQuery(connections)) >= before + 4);
            }
            assertThat(List.of(first, second)).noneMatch(CompletableFuture::isDone);
            SERVER.run("SET GLOBAL read_only=OFF");
            assertThat(first.get(20, TimeUnit.SECONDS).isHeld()).isTrue();
            assertThat(second.get(20, TimeUnit.SECONDS).isHeld()).isTrue();
        }
    }

    /** The old primary keeps its connections, while its address leads to a new one that lacks its locks. */
    @ParameterizedTest
    @ValueSource(strings = {"counter", "none"})
    @Tag("full")
    void clientFollowsTheAddressToANewPrimary(String fencing) throws Exception {
        AtomicBoolean moved = new AtomicBoolean();
        TestServer next = TestServer.second();
        try (Link link = Link.to(() -> (moved.get() ? next : SERVER).address());
                LockClient a = LockClient.open(
                        new MySqlLockProvider(),
                        TestServer.options(link.address())
                                .option("fencing", fencing)
                                .build())) {
            next.resetCounters(1_000_000);
            Lease before = a.acquire(request("held-before"));
            CompletableFuture<LeaseLoss> losses = new CompletableFuture<>();
            before.onLost(losses::complete);
            moved.set(true);
            SERVER.run("SET GLOBAL super_read_only=ON");
            assertThat(losses.get(10, TimeUnit.SECONDS).detail()).contains("read-only");
            try (Lease held = a.acquire(request("moved"))) {
                assertThat(held.findToken().orElse(2_000_000)).isGreaterThan(1_000_000);
            }
        }
    }
}
