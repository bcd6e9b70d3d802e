package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.process.History;
import dev.holdfast.lock.tck.process.TakerProcess;
import dev.holdfast.lock.testing.Machine;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests a client that resumes from a pause just before its follower is partitioned from the leader. The leader may
 * then know of no activity since the pause began, so no lease may last beyond one session timeout from that instant.
 */
@Tag("full")
@Timeout(150)
class ZooKeeperPauseIT extends EnsembleFixture {
    private static final Duration SESSION = Duration.ofSeconds(18);
    /** Longer than 5/12 of the session, but too short to end a lease or to make ZooKeeper's client reconnect. */
    private static final Duration PAUSE = Duration.ofMillis(8500);

    private static TakerProcess startOn(Node server) throws Exception {
        return TakerProcess.start(
                "paused", "zookeeper://" + LockOptions.show(server.address()) + "?session-timeout=18s", new History());
    }

    private static Duration validityFrom(long instant, TakerProcess process, String name) throws Exception {
        return Duration.ofNanos(process.promisedUntil(name) - instant);
    }

    @Test
    void leaseGrantedAfterAPauseEndsBeforeTheLeaderCanExpireTheSession() throws Exception {
        Machine.assumeInjectable(Fault.NODE_PARTITION);
        Node follower = ensemble.follower();
        try (TakerProcess paused = startOn(follower);
                LockClient other =
                        Ensemble.open(LockOptions.show(ensemble.leader().address()), SESSION)) {
            assertThat(paused.acquire("warm-up", Duration.ofSeconds(10), SESSION))
                    .startsWith("granted");
            paused.release("warm-up");
            paused.stop();
            long pausedAt = Wait.TIME.nanoTime();
            Wait.pass(PAUSE);
            paused.sendAcquire("granted", Duration.ofSeconds(10), SESSION);
            paused.cont();
            assertThat(paused.finishAcquire("granted", Duration.ofSeconds(10))).startsWith("granted");
            assertThat(validityFrom(pausedAt, paused, "granted")).isLessThan(SESSION);
            follower.isolate();
            try (Lease next = other.acquire(LockRequest.of("granted").waitUpTo(Duration.ofSeconds(60)))) {
                assertThat(paused.state("granted")).isEqualTo("LOST");
                assertThat(next.isHeld()).isTrue();
            } finally {
                follower.rejoin();
            }
        }
    }

    @Test
    void renewalAfterAPauseIsCappedUntilTheLeaderHasSeenNewActivity() throws Exception {
        try (TakerProcess paused = startOn(ensemble.follower())) {
            assertThat(paused.acquire("renewed", Duration.ofSeconds(10), SESSION))
                    .startsWith("granted");
            paused.stop();
            long pausedAt = Wait.TIME.nanoTime();
            Wait.pass(PAUSE);
            paused.cont();
            Wait.until(
                    "the lease is renewed",
                    () -> validityFrom(pausedAt, paused, "renewed").compareTo(Duration.ofSeconds(12)) > 0);
            assertThat(validityFrom(pausedAt, paused, "renewed")).isLessThan(SESSION);
            Wait.until(
                    "renewals are no longer capped",
                    () -> validityFrom(pausedAt, paused, "renewed").compareTo(SESSION) > 0);
            assertThat(paused.state("renewed")).isEqualTo("HELD");
        }
    }
}
