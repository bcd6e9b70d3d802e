package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.temporal.ChronoUnit;
import org.junit.jupiter.api.Test;

class CheckpointTest extends VirtualTimeTestBase {
    @Test
    void passesOnlyWhileEnoughTimeRemains() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X.fixedLease(s(10)));
                lease.checkpoint(lease.remaining());
                lease.checkpoint(ms(0));
                time.sleep(s(5));
                lease.checkpoint(s(4));
                assertThatThrownBy(() -> lease.checkpoint(s(5)))
                        .isInstanceOf(LeaseLostException.class)
                        .hasMessageMatching(
                                "The lease of lock \"x\" \\(label .+\\) expires in 4\\.898 s, but the checkpoint needs 5 s");
                assertThat(lease.isHeld()).isTrue();
                assertThatThrownBy(() -> lease.checkpoint(s(10)))
                        .hasMessageEndingWith("request a lease longer than 10 s");
                assertThatThrownBy(() -> lease.checkpoint(ChronoUnit.FOREVER.getDuration()))
                        .isInstanceOf(LeaseLostException.class);
                assertThatThrownBy(() -> lease.checkpoint(ms(-1))).isInstanceOf(IllegalArgumentException.class);
                time.sleep(s(5));
                assertThatThrownBy(() -> lease.checkpoint(ms(0)))
                        .isInstanceOf(LeaseLostException.class)
                        .hasMessageContaining("the fixed lease of 10 s has ended");
                Lease released = client.acquire(X);
                released.close();
                assertThatThrownBy(() -> released.checkpoint(ms(0)))
                        .isInstanceOf(LeaseLostException.class)
                        .hasMessageContaining("it was released");
            }
        });
    }

    @Test
    void sendsNoRequest() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X);
                link.hold();
                long from = time.nanoTime();
                lease.checkpoint(s(20));
                assertThat(time.nanoTime()).isEqualTo(from);
                link.mend();
            }
        });
    }
}
