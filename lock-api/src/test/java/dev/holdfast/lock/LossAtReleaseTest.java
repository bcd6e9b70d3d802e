package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.BackendException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** S8: when a release that finds its lock gone is a loss. */
class LossAtReleaseTest extends VirtualTimeTestBase {
    private final RecordingListener listener = new RecordingListener();

    @Test
    void theLossIsLoggedAndPublishedOnce() throws Exception {
        CompletableFuture<LeaseLoss> told = new CompletableFuture<>();
        timed(() -> {
            try (LockClient client = open()) {
                client.addListener(listener);
                Lease lease = client.acquire(X);
                lease.onLost(told::complete);
                other().revoke("x", lease.id());
                lease.close();
                lease.close();
                time.sleep(s(60));
                assertThat(lease.state()).isEqualTo(LeaseState.LOST);
                assertThatThrownBy(lease::ensureHeld).hasMessageContaining("the release found");
            }
        });
        assertThat(told).isNotDone();
        assertThat(listener.events).containsExactly("acquired x #1 0", "lost x #1 0 REVOKED");
        assertThat(warnings).singleElement().asString().contains("was lost: the release found");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aResentReleaseIsNoLoss(boolean interrupted) throws Exception {
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
                if (granted.release(deadline) == ReleaseOutcome.NOT_HELD) {
                    return ReleaseOutcome.NOT_HELD;
                }
                if (interrupted) {
                    throw new InterruptedException();
                }
                return ReleaseOutcome.UNKNOWN;
            }
        };
        assertReleasedWithoutLoss(X, ReleaseOutcome.UNKNOWN);
    }

    @Test
    void aLeaseThatEndsWithItsMinimumHoldTimeIsNoLoss() throws Exception {
        assertReleasedWithoutLoss(X.lease(s(1)).holdAtLeast(s(5)), ReleaseOutcome.DEFERRED);
    }

    @Test
    void aDeferredReleaseLogsALockThatEndedBeforeItsLease() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                client.run(X.holdAtLeast(s(3)), lease -> server.revoke("holdfast", "x"));
                time.sleep(s(60));
            }
        });
        assertThat(warnings).singleElement().asString().contains("was lost");
    }

    private void assertReleasedWithoutLoss(LockRequest request, ReleaseOutcome outcome) throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                client.addListener(listener);
                Lease lease = client.acquire(request);
                lease.close();
                Thread.interrupted();
                time.sleep(s(60));
                assertThat(lease.state()).isEqualTo(LeaseState.RELEASED);
            }
        });
        assertThat(listener.events).containsExactly("acquired x #1 0", "released x #1 0 " + outcome);
        assertThat(warnings).noneMatch(text -> text.contains("was lost"));
    }
}
