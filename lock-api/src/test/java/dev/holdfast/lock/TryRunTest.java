package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** R8 for {@code tryRun} and {@code tryCall}. */
@Timeout(60)
class TryRunTest extends VirtualTimeTestBase {
    @Test
    void skipsABusyLockAndWaitsOnlyOnRequest() throws Exception {
        timed(() -> {
            LockClient client = open();
            assertThat(other().tryAcquire(X.fixedLease(s(1)))).isPresent();
            assertThat(client.tryRun(X, lease -> {})).isFalse();
            assertThat(client.tryCall(X, Lease::name)).isEmpty();
            assertThat(client.tryCall(X.waitUpTo(s(5)), Lease::name)).contains("x");
            assertThat(client.tryCall(X, lease -> null)).isEmpty();
            assertThat(client.tryRun(X, Lease::ensureHeld)).isTrue();
            assertThat(server.size()).isZero();
        });
    }

    @Test
    void reportsFailuresAndLosses() throws Exception {
        timed(() -> {
            LockClient client = open();
            IOException failure = new IOException();
            assertThatThrownBy(() -> client.tryRun(X, lease -> {
                        throw failure;
                    }))
                    .isSameAs(failure);
            assertThatThrownBy(() -> client.tryRun(X, lease -> server.revoke("holdfast", "x")))
                    .isInstanceOf(LeaseLostException.class);
        });
    }

    @Test
    void closingLetsTheBodyFinish() throws Exception {
        timed(() -> {
            LockClient client = open();
            assertThat(client.tryCall(X, lease -> {
                        time.start(client::close);
                        time.sleep(s(2));
                        return lease.isHeld();
                    }))
                    .contains(true);
        });
    }
}
