package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.Lookout;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class LookoutTest extends VirtualTimeTestBase {
    private final List<Long> probes = new CopyOnWriteArrayList<>();
    private final Observed opened = new Observed(provider.declared(), List.of());

    private void recordProbe() {
        probes.add(time.nanoTime());
    }

    @Test
    void requestsDuringAProbeCauseOneMoreProbe() throws Exception {
        timed(() -> {
            CompletableFuture<Void> first = new CompletableFuture<>();
            AtomicInteger concurrent = new AtomicInteger();
            Lookout lookout = new Lookout(time, opened, () -> {
                assertThat(concurrent.incrementAndGet()).isEqualTo(1);
                recordProbe();
                time.await(first, time.nanoTime() + s(10).toNanos());
                concurrent.decrementAndGet();
                return opened;
            });
            lookout.again();
            time.sleep(ms(1));
            lookout.again();
            lookout.again();
            time.sleep(ms(1));
            assertThat(probes).hasSize(1);
            first.complete(null);
            time.sleep(s(5));
            assertThat(probes).hasSize(2);
            lookout.again();
            time.sleep(ms(1));
            assertThat(probes).hasSize(3);
        });
    }

    @Test
    void failedProbeIsRetriedUntilItSucceeds() throws Exception {
        timed(() -> {
            Lookout lookout = new Lookout(time, opened, () -> {
                recordProbe();
                switch (probes.size()) {
                    case 1 -> throw new BackendException(BackendException.Kind.UNAVAILABLE, "down", null);
                    case 2 -> throw new IllegalStateException("unexpected server type");
                    case 3 -> throw new InterruptedException();
                    case 4 -> throw new NoClassDefFoundError("incompatible client library");
                    default -> {
                        return opened;
                    }
                }
            });
            lookout.again();
            time.sleep(s(10));
            assertThat(probes).containsExactly(0L, s(1).toNanos(), s(2).toNanos(), s(3).toNanos(), s(4).toNanos());
            lookout.again();
            time.sleep(ms(1));
            assertThat(probes).hasSize(6);
        });
    }

    @Test
    void doesNotProbeAfterClose() throws Exception {
        timed(() -> {
            Lookout lookout = new Lookout(time, opened, () -> {
                recordProbe();
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "down", null);
            });
            lookout.again();
            time.sleep(ms(1));
            lookout.close();
            lookout.again();
            time.sleep(s(5));
            assertThat(probes).hasSize(1);
        });
    }

    @Test
    void probesEveryTenSecondsWithoutCallersUntilClosed() throws Exception {
        timed(() -> {
            Lookout lookout = new Lookout(time, opened, () -> {
                recordProbe();
                return opened;
            });
            lookout.probePeriodically();
            time.sleep(s(25));
            lookout.close();
            time.sleep(s(60));
            assertThat(probes).containsExactly(s(10).toNanos(), s(20).toNanos());
        });
    }

    @Test
    void awaitProbeIgnoresAProbeThatStartedBeforeTheReconnect() throws Exception {
        timed(() -> {
            Lookout lookout = new Lookout(time, opened, () -> {
                recordProbe();
                time.sleep(ms(100));
                return opened;
            });
            assertThat(lookout.awaitProbe(time.nanoTime())).isTrue();
            lookout.again();
            time.sleep(ms(50));
            lookout.again();
            assertThat(lookout.awaitProbe(ms(150).toNanos())).isFalse();
            assertThat(lookout.awaitProbe(s(1).toNanos())).isTrue();
            assertThat(time.nanoTime()).isEqualTo(ms(200).toNanos());
        });
    }

    @Test
    void awaitProbeSkipsTheRetryDelayAndFailsAfterClose() throws Exception {
        timed(() -> {
            AtomicBoolean down = new AtomicBoolean(true);
            Lookout lookout = new Lookout(time, opened, () -> {
                if (down.get()) {
                    throw new BackendException(BackendException.Kind.UNAVAILABLE, "down", null);
                }
                return opened;
            });
            lookout.again();
            assertThat(lookout.awaitProbe(ms(10).toNanos())).isFalse();
            down.set(false);
            assertThat(lookout.awaitProbe(ms(20).toNanos())).isTrue();
            down.set(true);
            lookout.again();
            lookout.close();
            assertThat(lookout.awaitProbe(s(5).toNanos())).isFalse();
        });
    }

    @Test
    void awaitProbeSkipsTheRetryDelayWhenAnOutdatedProbeFails() throws Exception {
        timed(() -> {
            Lookout lookout = new Lookout(time, opened, () -> {
                recordProbe();
                if (probes.size() == 1) {
                    time.sleep(ms(100));
                    throw new BackendException(BackendException.Kind.UNCLEAR, "connection reset", null);
                }
                return opened;
            });
            lookout.again();
            time.sleep(ms(50));
            lookout.again();
            assertThat(lookout.awaitProbe(ms(500).toNanos())).isTrue();
            assertThat(probes).containsExactly(0L, ms(100).toNanos());
        });
    }

    @Test
    void probeThatReportsItsOwnBrokenConnectionDoesNotSpin() throws Exception {
        timed(() -> {
            AtomicReference<Lookout> lookout = new AtomicReference<>();
            lookout.set(new Lookout(time, opened, () -> {
                recordProbe();
                time.sleep(ms(1));
                lookout.get().again();
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "down", null);
            }));
            lookout.get().again();
            assertThat(lookout.get().awaitProbe(ms(500).toNanos())).isFalse();
            assertThat(probes).hasSizeLessThanOrEqualTo(2);
            lookout.get().close();
        });
    }

    @Test
    void reconnectAfterCloseIsNeverReportedAsProbed() throws Exception {
        timed(() -> {
            Lookout lookout = new Lookout(time, opened, () -> opened);
            lookout.close();
            lookout.again();
            assertThat(lookout.awaitProbe(s(1).toNanos())).isFalse();
        });
    }

    @Test
    void resultAtOpenDoesNotHideANewerBackgroundProbe() throws Exception {
        timed(() -> {
            Observed restarted = new Observed(opened.effective(), List.of("the server restarted"));
            Lookout lookout = new Lookout(time, opened, () -> restarted);
            lookout.again();
            assertThat(lookout.awaitProbe(s(1).toNanos())).isTrue();
            lookout.opened(opened);
            assertThat(lookout.awaitProbe(s(1).toNanos())).isTrue();
            assertThat(lookout.observed()).isEqualTo(restarted);
        });
    }

    /** An administrator can repair the configuration without breaking a connection. */
    @Test
    void loweredGuaranteesAreProbedAgainOnDemand() throws Exception {
        timed(() -> {
            Observed lowered = new Observed(
                    provider.declared().toBuilder().reentrancy(Reentrancy.NONE).build(), List.of("not reentrant"));
            AtomicBoolean repaired = new AtomicBoolean();
            Lookout lookout = new Lookout(time, opened, () -> {
                recordProbe();
                return repaired.get() ? opened : lowered;
            });
            assertThat(lookout.observed()).isSameAs(opened);
            time.sleep(s(5));
            assertThat(probes).isEmpty();
            lookout.again();
            time.sleep(ms(1));
            assertThat(lookout.observed()).isSameAs(lowered);
            time.sleep(s(60));
            assertThat(probes).hasSize(2);
            repaired.set(true);
            for (int i = 0; i < 30; i++) {
                lookout.observed();
                time.sleep(ms(100));
            }
            assertThat(lookout.observed()).isEqualTo(opened);
            assertThat(probes).hasSize(3);
        });
    }

    /** Clients must not probe a permanently changed cluster every second forever. */
    @Test
    void onDemandProbesBackOffWhileNothingChanges() throws Exception {
        timed(() -> {
            Observed lowered = new Observed(
                    provider.declared().toBuilder().reentrancy(Reentrancy.NONE).build(), List.of("not reentrant"));
            Lookout lookout = new Lookout(time, opened, () -> {
                recordProbe();
                return lowered;
            });
            lookout.again();
            for (int i = 0; i < 36_000; i++) {
                lookout.observed();
                time.sleep(ms(100));
            }
            assertThat(probes).hasSizeBetween(350, 370);
        });
    }
}
