package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.RenewTogether.Renewal;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.params.SetParams;

/** Tests the backend on a healthy server whose keys other applications may modify. */
class RedisBackendIT extends BackendFixture {
    private static long token(Hold hold) {
        return hold.token().orElseThrow();
    }

    @Test
    void excludesUntilReleased() throws Exception {
        long before = Wait.TIME.nanoTime();
        AcquireResult.Granted first = (AcquireResult.Granted) backend.acquire(TestAttempt.of("x"), deadline());
        assertThat(first.confirmedAt()).isBetween(before, Wait.TIME.nanoTime());
        busy(other, TestAttempt.of("x"));
        granted(other, TestAttempt.of("y"));
        assertThat(first.hold().check(deadline())).isInstanceOf(HoldState.Held.class);
        assertThat(first.hold().release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(first.hold().release(deadline())).isEqualTo(ReleaseOutcome.NOT_HELD);
        assertThat(token(granted(other, TestAttempt.of("x")))).isGreaterThan(token(first.hold()));
    }

    @Test
    void acquireIsIdempotent() throws Exception {
        TestAttempt attempt = TestAttempt.of("x", Duration.ofSeconds(5));
        Hold first = granted(backend, attempt);
        try (Jedis admin = server.admin()) {
            admin.pexpire("holdfast:lock:x", 1000);
            Hold again = granted(backend, attempt);
            assertThat(token(again)).isEqualTo(token(first));
            assertThat(admin.pttl("holdfast:lock:x")).isBetween(4000L, 5000L);
            assertThat(again.release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(admin.exists("holdfast:lock:x")).isFalse();
        }
    }

    @Test
    void anOwnerIdDoesNotMatchItsPrefix() throws Exception {
        TestAttempt shorter = new TestAttempt("x", "abc", LEASE);
        TestAttempt longer = new TestAttempt("x", "abcd", LEASE);
        Hold hold = granted(backend, longer);
        busy(backend, shorter);
        assertThat(backend.abandon(shorter, deadline())).isFalse();
        assertThat(hold.check(deadline())).isInstanceOf(HoldState.Held.class);
        assertThat(hold.release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
        hold = granted(backend, shorter);
        busy(backend, longer);
        assertThat(backend.abandon(longer, deadline())).isFalse();
        assertThat(hold.check(deadline())).isInstanceOf(HoldState.Held.class);
    }

    @Test
    void renewalExtendsAndNeverShortens() throws Exception {
        Hold hold = granted(backend, TestAttempt.of("x", Duration.ofSeconds(5)));
        try (Jedis admin = server.admin()) {
            long before = Wait.TIME.nanoTime();
            HoldState state = hold.renew(Duration.ofSeconds(60), deadline());
            assertThat(((HoldState.Held) state).confirmedAt()).isBetween(before, Wait.TIME.nanoTime());
            assertThat(admin.pttl("holdfast:lock:x")).isBetween(58_000L, 60_000L);
            assertThat(hold.renew(Duration.ofSeconds(1), deadline())).isInstanceOf(HoldState.Held.class);
            assertThat(admin.pttl("holdfast:lock:x")).isBetween(55_000L, 60_000L);
        }
    }

    @Test
    void aDeletedOrReacquiredLockIsLostAndLeftUnchanged() throws Exception {
        Hold hold = granted(backend, TestAttempt.of("x"));
        try (Jedis admin = server.admin()) {
            admin.del("holdfast:lock:x");
            assertThat(hold.check(deadline())).isInstanceOf(HoldState.Lost.class);
            assertThat(hold.renew(LEASE, deadline())).isInstanceOf(HoldState.Lost.class);
            assertThat(admin.exists("holdfast:lock:x")).isFalse();
            Hold next = granted(other, TestAttempt.of("x", Duration.ofSeconds(10)));
            HoldState.Lost lost = (HoldState.Lost) hold.renew(LEASE, deadline());
            assertThat(lost.cause()).isEqualTo(LeaseLoss.Cause.REVOKED);
            assertThat(lost.detail()).contains("another owner");
            assertThat(hold.check(deadline())).isInstanceOf(HoldState.Lost.class);
            assertThat(hold.release(deadline())).isEqualTo(ReleaseOutcome.NOT_HELD);
            assertThat(admin.pttl("holdfast:lock:x")).isLessThanOrEqualTo(10_000);
            assertThat(next.check(deadline())).isInstanceOf(HoldState.Held.class);
        }
    }

    @Test
    void aLeaseExpires() throws Exception {
        granted(backend, TestAttempt.of("x", Duration.ofMillis(100)));
        Duration retryAfter = busy(other, TestAttempt.of("x"));
        assertThat(retryAfter).isLessThanOrEqualTo(Duration.ofMillis(101)).isPositive();
        Wait.pass(retryAfter.plusMillis(1));
        granted(other, TestAttempt.of("x"));
    }

    @Test
    void tokensRiseAcrossClientsAndNamesAndPast2To53() throws Exception {
        // A separate namespace, because a late request from another test could still mint a token.
        List<LockBackend> clients =
                List.of(open("?namespace=tokens&tokens=counter"), open("?namespace=tokens&tokens=counter"));
        try (Jedis admin = server.admin()) {
            for (long start : new long[] {0, Integer.MAX_VALUE - 2L, (1L << 53) - 3, Long.MAX_VALUE - 7}) {
                admin.set("tokens:token", Long.toString(start));
                for (int i = 1; i <= 6; i++) {
                    Hold hold = granted(clients.get(i % 2), TestAttempt.of(i % 3 == 0 ? "x" : "y"));
                    assertThat(token(hold)).isEqualTo(start + i);
                    hold.release(deadline());
                }
            }
            assertThat(admin.ttl("tokens:token")).isEqualTo(-1);
        }
    }

    @Test
    void anExhaustedOrNegativeCounterRefusesAndLocksNothing() throws Exception {
        try (Jedis admin = server.admin()) {
            for (String counter : List.of(Long.toString(Long.MAX_VALUE), "-5", "words")) {
                admin.set("holdfast:token", counter);
                BackendException e = catchThrowableOfType(
                        BackendException.class, () -> backend.acquire(TestAttempt.of("x"), deadline()));
                assertThat(e.kind()).isEqualTo(BackendException.Kind.REFUSED);
                assertThat(admin.exists("holdfast:lock:x")).isFalse();
            }
        }
    }

    @Test
    void everyLockKeyHasATtl() throws Exception {
        for (int i = 0; i < 50; i++) {
            granted(backend, TestAttempt.of("n" + i));
        }
        try (Jedis admin = server.admin()) {
            assertThat(admin.keys("holdfast:lock:*"))
                    .hasSize(50)
                    .allSatisfy(key -> assertThat(admin.pttl(key)).isPositive());
        }
    }

    @Test
    void aForeignKeyIsRefusedOrBusy() throws Exception {
        try (Jedis admin = server.admin()) {
            admin.lpush("holdfast:lock:x", "theirs");
            BackendException e = catchThrowableOfType(
                    BackendException.class, () -> backend.acquire(TestAttempt.of("x"), deadline()));
            assertThat(e.kind()).isEqualTo(BackendException.Kind.REFUSED);
            assertThat(e).hasMessageContaining("WRONGTYPE").hasMessageContaining("another application uses the key");
            assertThat(admin.llen("holdfast:lock:x")).isEqualTo(1);
            admin.set("holdfast:lock:y", "theirs");
            assertThat(busy(backend, TestAttempt.of("y"))).isPositive();
        }
    }

    @Test
    void namesNamespacesAndDatabasesAreIndependent() throws Exception {
        LockBackend elsewhere = open("?namespace=elsewhere");
        LockBackend database = open("/1");
        List<String> names = List.of(
                "a",
                "A",
                "a ",
                "a\0",
                "\u00e9",
                "e\u0301",
                "a/b",
                "a:b",
                "token",
                "lock:a",
                "x".repeat(1000),
                "x".repeat(1001));
        for (String name : names) {
            granted(backend, TestAttempt.of(name));
            granted(elsewhere, TestAttempt.of(name));
            granted(database, TestAttempt.of(name));
        }
        for (String name : names) {
            busy(other, TestAttempt.of(name));
        }
    }

    @Test
    void renewsManyLeasesInOneBatch() throws Exception {
        List<Renewal> renewals = new ArrayList<>();
        for (int i = 0; i < 1500; i++) {
            renewals.add(new Renewal(granted(backend, TestAttempt.of("n" + i)), Duration.ofSeconds(100)));
        }
        try (Jedis admin = server.admin()) {
            admin.del("holdfast:lock:n7");
            admin.set("holdfast:lock:n1400", "theirs:1", SetParams.setParams().px(50_000));
            long before = Wait.TIME.nanoTime();
            List<HoldState> states = ((RenewTogether) backend).renew(renewals, deadline());
            assertThat(states).hasSize(1500);
            for (int i = 0; i < 1500; i++) {
                if (i == 7 || i == 1400) {
                    assertThat(states.get(i)).isInstanceOf(HoldState.Lost.class);
                } else {
                    assertThat(((HoldState.Held) states.get(i)).confirmedAt()).isGreaterThan(before);
                    assertThat(admin.pttl("holdfast:lock:n" + i)).isGreaterThan(80_000);
                }
            }
            assertThat(admin.pttl("holdfast:lock:n1400")).isLessThanOrEqualTo(50_000);
        }
    }

    @Test
    void aLeaseIsRoundedUp() {
        assertThat(backend.effectiveLease(Duration.ofNanos(1), true)).isEqualTo(Duration.ofMillis(100));
        assertThat(backend.effectiveLease(Duration.ofMillis(900).plusNanos(1), true))
                .isEqualTo(Duration.ofMillis(901));
        assertThat(backend.effectiveLease(Duration.ofMillis(1500), false)).isEqualTo(Duration.ofMillis(1500));
    }

    @Test
    void anInterruptedThreadCanRelease() throws Exception {
        Hold hold = granted(backend, TestAttempt.of("x"));
        Thread.currentThread().interrupt();
        assertThat(hold.release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(Thread.interrupted()).isTrue();
    }
}
