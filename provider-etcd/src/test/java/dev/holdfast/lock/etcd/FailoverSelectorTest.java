package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class FailoverSelectorTest {
    @Test
    void replacesAnIdleConnection() throws Exception {
        VirtualTime time = new VirtualTime();
        time.run(() -> {
            FailoverSelector pool =
                    new FailoverSelector(EtcdSettings.read(LockOptions.parse("etcd://127.0.0.1:1")), time);
            MemberConnection first = pool.current();
            for (int i = 0; i < 5; i++) {
                time.sleep(Duration.ofSeconds(50));
                assertThat(pool.current()).isSameAs(first);
            }
            time.sleep(Duration.ofSeconds(70));
            assertThat(pool.current()).isNotSameAs(first);
            pool.close();
            return true;
        });
    }

    @Test
    void reportsAReconnectAfterABrokenConnectionButNotAfterASlowResponse() throws Exception {
        FailoverSelector pool = new FailoverSelector(
                EtcdSettings.read(LockOptions.parse("etcd://127.0.0.1:1,127.0.0.1:2,127.0.0.1:3")), Wait.TIME);
        AtomicInteger reconnects = new AtomicInteger();
        pool.onReconnect(reconnects::incrementAndGet);
        pool.avoid(pool.current());
        MemberConnection second = pool.current();
        assertThat(reconnects).hasValue(0);
        pool.discard(second);
        MemberConnection third = pool.current();
        assertThat(reconnects).hasValue(1);
        pool.avoid(third);
        pool.avoid(pool.current());
        assertThat(pool.current().member()).isEqualTo(second.member());
        assertThat(reconnects).hasValue(2);
        pool.close();
    }
}
