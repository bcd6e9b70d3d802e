package dev.holdfast.lock.spi.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.LockBackend;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class BackendsTest {
    private final AtomicInteger cleanups = new AtomicInteger();

    private LockBackend open(Backends.Opener<LockBackend> opener) throws BackendException {
        return Backends.open("db:1234", cleanups::incrementAndGet, opener);
    }

    @Test
    void successSkipsTheCleanup() throws Exception {
        LockBackend backend = new MemoryLockProvider().open(LockOptions.parse("memory:"), new VirtualTime());
        assertThat(open(() -> backend)).isSameAs(backend);
        assertThat(cleanups).hasValue(0);
    }

    @Test
    void everyKindOfFailureIsRethrownAfterOneCleanup() {
        BackendException refused = new BackendException(Kind.REFUSED, "wrong password", null);
        RuntimeException bug = new IllegalStateException();
        Error linkage = new NoClassDefFoundError();
        assertThatThrownBy(() -> open(() -> {
                    throw refused;
                }))
                .isSameAs(refused);
        assertThatThrownBy(() -> open(() -> {
                    throw bug;
                }))
                .isSameAs(bug);
        assertThatThrownBy(() -> open(() -> {
                    throw linkage;
                }))
                .isSameAs(linkage);
        assertThat(cleanups).hasValue(3);
    }

    @Test
    void interruptBecomesUnavailableAndSetsTheFlagAfterTheCleanup() {
        Runnable cleanup = () -> cleanups.addAndGet(Thread.currentThread().isInterrupted() ? 100 : 1);
        try {
            assertThatThrownBy(() -> Backends.open("db:1234", cleanup, () -> {
                        throw new InterruptedException();
                    }))
                    .hasMessageContaining("db:1234")
                    .isInstanceOfSatisfying(
                            BackendException.class, e -> assertThat(e.kind()).isEqualTo(Kind.UNAVAILABLE));
        } finally {
            assertThat(Thread.interrupted()).isTrue();
        }
        assertThat(cleanups).hasValue(1);
    }

    @Test
    void failingCleanupDoesNotHideTheOriginalFailure() {
        // A missing client library makes the cleanup fail with the same kind of error as the opener.
        Error missingClass = new NoClassDefFoundError("in the cleanup");
        RuntimeException bug = new IllegalStateException("in the cleanup");
        List<Runnable> failing = List.of(
                () -> {
                    throw missingClass;
                },
                () -> {
                    throw bug;
                });
        BackendException refused = new BackendException(Kind.REFUSED, "wrong password", null);
        for (Runnable cleanup : failing) {
            assertThatThrownBy(() -> Backends.open("db:1234", cleanup, () -> {
                        throw refused;
                    }))
                    .isSameAs(refused);
        }
        assertThat(refused.getSuppressed()).containsExactly(missingClass, bug);
    }
}
