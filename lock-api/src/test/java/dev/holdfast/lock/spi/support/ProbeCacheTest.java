package dev.holdfast.lock.spi.support;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests snapshots and recovery. {@code LookoutTest} tests the schedule of the probes. */
@Timeout(120)
class ProbeCacheTest {
    private static final LockGuarantees GUARANTEES = new MemoryLockProvider().declared();

    private final VirtualTime time = new VirtualTime();
    private final FailingTime failing = new FailingTime(time);
    private final AtomicInteger probes = new AtomicInteger();
    private final ProbeCache<Integer> cache = new ProbeCache<>(
            failing, 0, number -> new Observed(GUARANTEES, number < 0 ? List.of("changed") : List.of()), this::probe);

    private void probe() {
        cache.publish(probes.incrementAndGet());
    }

    @Test
    void aNewSnapshotKeepsTheObjectOfEqualGuarantees() {
        Observed first = cache.observed();
        cache.publish(7);
        assertThat(cache.snapshot()).isEqualTo(7);
        assertThat(cache.observed()).isSameAs(first);
        cache.publish(-1);
        assertThat(cache.observed()).isNotEqualTo(first);
    }

    @Test
    void aProbeThatTimesOutIsRepeatedAfterFourTimesItsDuration() throws Exception {
        ProbeCache<Observed> silent = new ProbeCache<>(time, cache.observed(), observed -> observed, () -> {
            probes.incrementAndGet();
            time.sleep(Duration.ofSeconds(2));
            throw new BackendException(BackendException.Kind.UNAVAILABLE, "timed out", null);
        });
        time.run(() -> {
            silent.invalidate();
            time.sleep(Duration.ofSeconds(25));
            assertThat(probes).hasValue(3);
            silent.close();
            return true;
        });
    }

    @Test
    void aRefusedTaskIsRetried() throws Exception {
        time.run(() -> {
            cache.probePeriodically();
            failing.refusesTasks = true;
            time.sleep(Duration.ofMillis(12_500));
            cache.invalidate();
            assertThat(cache.awaitProbe(time.nanoTime())).isFalse();
            failing.refusesTasks = false;
            time.sleep(Duration.ofSeconds(12));
            assertThat(cache.snapshot()).isEqualTo(2);
            cache.close();
            return true;
        });
    }

    @Test
    void theNextCallerResumesProbingAfterARefusedTimer() throws Exception {
        time.run(() -> {
            cache.probePeriodically();
            failing.refusesTimers = true;
            time.sleep(Duration.ofSeconds(30));
            assertThat(probes).hasValue(1);
            failing.refusesTimers = false;
            cache.observed();
            time.sleep(Duration.ofSeconds(11));
            assertThat(probes).hasValue(3);
            cache.close();
            return true;
        });
    }

    @Test
    void aThrowableThatEscapesTheTaskDoesNotEndProbing() throws Exception {
        time.run(() -> {
            ProbeCache<Observed> broken =
                    new ProbeCache<>(failing, new Observed(GUARANTEES, List.of()), same -> same, () -> {
                        if (probes.incrementAndGet() == 1) {
                            ProbeCacheTest.<RuntimeException>raise(new Throwable("escapes like a failure to log"));
                        }
                    });
            failing.swallowsFailures = true;
            broken.invalidate();
            assertThat(broken.awaitProbe(Duration.ofSeconds(5).toNanos())).isTrue();
            assertThat(probes).hasValue(2);
            return true;
        });
    }

    @SuppressWarnings("unchecked")
    private static <T extends Throwable> void raise(Throwable failure) throws T {
        throw (T) failure;
    }
}
