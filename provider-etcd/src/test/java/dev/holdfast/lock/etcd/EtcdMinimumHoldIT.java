package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.KeyValue;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the server's lease covers {@code holdAtLeast} from the grant, even if the lease is older than that. */
class EtcdMinimumHoldIT extends SingleMemberFixture {
    private static final Duration MINIMUM = Duration.ofSeconds(64);
    /** Young enough for an ordinary grant to use the lease without a keep-alive. */
    private static final Duration AGE = Duration.ofMillis(300);

    @Test
    void reusedLeaseIsRestartedAtTheGrant() throws Exception {
        LockClient client = clients.open(server);
        client.acquire(LockRequest.of("minimum-warm").lease(MINIMUM)).release();
        Wait.pass(AGE);
        long requestedAt = Wait.TIME.nanoTime();
        assertLeaseStartsAfter(
                requestedAt, client.acquire(LockRequest.of("minimum-reused").holdAtLeast(MINIMUM)));
    }

    @Test
    void leaseOfAWaiterIsRestartedAtTheGrant() throws Exception {
        Lease first = clients.open(server).acquire(LockRequest.of("minimum-queued"));
        LockClient client = clients.open(server);
        CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(
                LockRequest.of("minimum-queued").holdAtLeast(MINIMUM).waitUpTo(LONG_WAIT)));
        server.awaitContenders("minimum-queued", 2);
        Wait.pass(AGE);
        long releasedAt = Wait.TIME.nanoTime();
        first.release();
        assertLeaseStartsAfter(releasedAt, awaitGrant(waiter, Duration.ofSeconds(5)));
    }

    @Test
    void shortenedLockOutlastsItsClientAndExpiresLongBeforeItsLease() throws Exception {
        Duration remaining = Duration.ofMillis(2500);
        LockClient other = clients.open(server);
        LockBackend backend = clients.backend(new EtcdLockProvider(), server.options(""));
        Hold hold = Clients.granted(backend, TestAttempt.of("minimum-closed", Duration.ofMinutes(10)));
        long from = Wait.TIME.nanoTime();
        assertThat(hold.expireAfter(remaining, Wait.inMillis(5000))).isTrue();
        backend.close();
        try (Lease next = other.acquire(LockRequest.of("minimum-closed").waitUpTo(LONG_WAIT))) {
            assertThat(Wait.since(from)).as("time until %s", next).isGreaterThanOrEqualTo(remaining);
        }
    }

    /** A closing client leaves the lock of a running body like this, also if it could not shorten the lease. */
    @ParameterizedTest(name = "shortened: {0}")
    @ValueSource(booleans = {true, false})
    void closingRevokesNoLeaseOfARenewedLock(boolean shortened) throws Exception {
        String name = "minimum-left-" + shortened;
        LockBackend backend = clients.backend(new EtcdLockProvider(), server.options(""));
        Hold idle = Clients.granted(backend, TestAttempt.of(name + "-idle", MINIMUM));
        long idleLease = server.contenders(name + "-idle").get(0).getLease();
        Hold hold = Clients.granted(backend, TestAttempt.of(name, MINIMUM));
        idle.release(Wait.inMillis(5000));
        assertThat(hold.renew(MINIMUM, Wait.inMillis(5000))).isInstanceOf(HoldState.Held.class);

        if (shortened) {
            assertThat(hold.expireAfter(MINIMUM, Wait.inMillis(5000))).isTrue();
        }
        backend.close();

        Wait.until("closing has revoked the idle lease", () -> !server.leaseExists(idleLease));
        assertThat(server.contenders(name))
                .extracting(KeyValue::getCreateRevision)
                .containsExactly(hold.token().orElseThrow());
        assertThat(server.markers(name)).hasSize(1);
        server.evictHolder(name);
    }

    /** If the revocation of the long lease arrived late, it would delete the key of the lease's next user. */
    @Test
    void theLeaseOfAShortenedLockIsNeverReused() throws Exception {
        LockBackend backend = clients.backend(new EtcdLockProvider(), server.options(""));
        EtcdHold hold = (EtcdHold) Clients.granted(backend, TestAttempt.of("minimum-released", Duration.ofMinutes(10)));
        assertThat(hold.expireAfter(MINIMUM, Wait.inMillis(5000))).isTrue();
        assertThat(hold.check(Wait.inMillis(5000))).isInstanceOf(HoldState.Held.class);
        assertThat(hold.release(Wait.inMillis(5000))).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(server.keysWithPrefix("holdfast/lock/minimum-released")).isEmpty();
        assertThat(hold.contender().isLeaseRecycled()).isFalse();
    }

    @Test
    void shorteningARevokedLockDoesNotRestoreIt() throws Exception {
        LockBackend backend = clients.backend(new EtcdLockProvider(), server.options(""));
        Hold hold = Clients.granted(backend, TestAttempt.of("minimum-revoked"));
        server.evictHolder("minimum-revoked");
        assertThat(hold.expireAfter(MINIMUM, Wait.inMillis(5000))).isTrue();
        assertThat(server.keysWithPrefix("holdfast/lock/minimum-revoked")).isEmpty();
    }

    private void assertLeaseStartsAfter(long instant, Lease lease) {
        // The client's validity is the confirmed lease minus the drift allowance of rule L3.
        Duration validity = MINIMUM.minus(MINIMUM.dividedBy(100)).minusMillis(2);
        assertThat(Duration.ofNanos(Clients.expiry(lease) - instant)).isGreaterThanOrEqualTo(validity);
        server.evictHolder(lease.name());
    }
}
