package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.testing.LoggedWarnings;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests each outcome of the two providers' calls. Time stands still. */
class MigratingLockProviderTest {
    private static final Duration AT_MOST = Duration.ofHours(1);
    private static final Duration AT_LEAST = Duration.ofMinutes(1);
    private static final Duration LONGER = Duration.ofHours(2);
    private static final LockConfiguration JOB = new LockConfiguration(Instant.EPOCH, "job", AT_MOST, AT_LEAST);

    private final List<String> calls = new ArrayList<>();
    private final Map<String, RuntimeException> failures = new HashMap<>();
    private final Store oldStore = new Store("old");
    private final Store newStore = new Store("new");
    private final LockProvider provider = new MigratingLockProvider(oldStore, newStore);

    @Test
    void takesBothLocksAndReleasesThemInReverseOrder() {
        SimpleLock lock = provider.lock(JOB).orElseThrow();
        assertRemaining(AT_MOST, AT_MOST);
        lock.unlock();
        assertRemaining(AT_LEAST, AT_LEAST);
        assertThatIllegalStateException().isThrownBy(lock::unlock);
        assertThat(calls).containsExactly("old lock", "new lock", "new unlock", "old unlock");
    }

    @Test
    void leavesTheNewLockAloneIfTheOldIsBusy() {
        oldStore.remaining = AT_MOST;
        assertThat(provider.lock(JOB)).isEmpty();
        assertThat(calls).containsExactly("old lock");
    }

    @Test
    void freesTheOldLockAtOnceIfTheNewIsBusy() {
        newStore.remaining = AT_MOST;
        assertThat(provider.lock(JOB)).isEmpty();
        assertRemaining(Duration.ZERO, AT_MOST);
    }

    @Test
    void freesTheOldLockAtOnceIfTheNewProviderFails() {
        RuntimeException failure = failAt("new lock");
        assertThatThrownBy(() -> provider.lock(JOB)).isSameAs(failure);
        assertRemaining(Duration.ZERO, Duration.ZERO);
    }

    @Test
    void freesTheOldLockAfterAnInterrupt() {
        LockProvider interrupted = configuration -> {
            Thread.currentThread().interrupt();
            return Optional.empty();
        };
        Optional<SimpleLock> lock = new MigratingLockProvider(oldStore, interrupted).lock(JOB);
        assertThat(Thread.interrupted()).isTrue();
        assertThat(lock).isEmpty();
        assertThat(oldStore.remaining).isZero();
    }

    @Test
    void anOldProviderThatCannotExtendKeepsAnUnusedLockOnlyForLockAtLeastFor() {
        failures.put("old extend", new UnsupportedOperationException());
        newStore.remaining = AT_MOST;
        assertThat(provider.lock(JOB)).isEmpty();
        assertRemaining(AT_LEAST, AT_MOST);
    }

    @Test
    void logsAFailedReleaseOfAnUnusedLock() {
        RuntimeException failure = failAt("new lock");
        failAt("old unlock");
        try (LoggedWarnings warnings = new LoggedWarnings(MigratingLockProvider.class)) {
            assertThatThrownBy(() -> provider.lock(JOB)).isSameAs(failure);
            assertThat(warnings.messages()).singleElement().asString().contains("\"job\"", "lockAtMostFor");
        }
    }

    @Test
    void unlockTriesBothLocksAndReportsBothFailures() {
        SimpleLock lock = provider.lock(JOB).orElseThrow();
        RuntimeException first = failAt("new unlock");
        RuntimeException second = failAt("old unlock");
        assertThatThrownBy(lock::unlock).isSameAs(first).hasSuppressedException(second);

        failures.remove("old unlock");
        assertThatThrownBy(lock::unlock).isSameAs(first);
        assertRemaining(AT_LEAST, AT_MOST);
    }

    @Test
    void extendsBothLocks() {
        SimpleLock first = provider.lock(JOB).orElseThrow();
        SimpleLock extended = first.extend(LONGER, AT_MOST).orElseThrow();
        assertThatIllegalStateException().isThrownBy(first::unlock);
        assertThatIllegalStateException().isThrownBy(() -> first.extend(LONGER, AT_MOST));
        assertRemaining(LONGER, LONGER);
        extended.unlock();
        assertRemaining(AT_MOST, AT_MOST);
    }

    @ParameterizedTest
    @ValueSource(strings = {"old extend", "new extend"})
    void unlockReleasesBothLocksAfterAnExtensionHasThrown(String call) {
        SimpleLock lock = provider.lock(JOB).orElseThrow();
        failures.put(call, new UnsupportedOperationException());
        assertThatThrownBy(() -> lock.extend(LONGER, AT_LEAST)).isSameAs(failures.get(call));
        lock.unlock();
        assertRemaining(AT_LEAST, AT_LEAST);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void anExtensionFailsIfOneLockIsLostAndKeepsTheOtherUntilUnlock(boolean oldIsLost) {
        SimpleLock lock = provider.lock(JOB).orElseThrow();
        Store lost = oldIsLost ? oldStore : newStore;
        Store kept = oldIsLost ? newStore : oldStore;
        lost.remaining = Duration.ZERO;
        assertThat(lock.extend(LONGER, Duration.ZERO)).isEmpty();
        assertThat(kept.remaining).isEqualTo(LONGER);
        lock.unlock();
        assertThat(kept.remaining).isZero();
        assertThat(calls).doesNotContain(lost.name + " unlock");
    }

    @Test
    void refusesTheSameProviderTwice() {
        assertThatIllegalArgumentException().isThrownBy(() -> new MigratingLockProvider(oldStore, oldStore));
    }

    private RuntimeException failAt(String call) {
        return failures.computeIfAbsent(call, message -> new RuntimeException(message));
    }

    private void assertRemaining(Duration ofOld, Duration ofNew) {
        assertThat(List.of(oldStore.remaining, newStore.remaining)).containsExactly(ofOld, ofNew);
    }

    /** A provider with one lock. */
    private final class Store implements LockProvider {
        final String name;
        Duration remaining = Duration.ZERO;

        Store(String name) {
            this.name = name;
        }

        @Override
        public Optional<SimpleLock> lock(LockConfiguration configuration) {
            begin("lock");
            return remaining.isZero() ? Optional.of(grant(configuration)) : Optional.empty();
        }

        private SimpleLock grant(LockConfiguration configuration) {
            remaining = configuration.getLockAtMostFor();
            return new AbstractSimpleLock(configuration) {
                @Override
                protected void doUnlock() {
                    begin("unlock");
                    remaining = configuration.getLockAtLeastFor();
                }

                @Override
                protected Optional<SimpleLock> doExtend(LockConfiguration extended) {
                    begin("extend");
                    return remaining.isZero() ? Optional.empty() : Optional.of(grant(extended));
                }
            };
        }

        private void begin(String operation) {
            calls.add(name + " " + operation);
            RuntimeException failure = failures.get(name + " " + operation);
            if (failure != null) {
                throw failure;
            }
            if (Thread.currentThread().isInterrupted()) {
                throw new IllegalStateException("interrupted");
            }
        }
    }
}
