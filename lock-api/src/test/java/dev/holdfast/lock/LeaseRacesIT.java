package dev.holdfast.lock;

import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.StressOptions;
import org.jetbrains.lincheck.datastructures.Validate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Races the release, renewal, loss and closing of one lease in the orders that Lincheck finds. The lease is never held
 * after its end, and finally the server, the listener and the callers agree.
 */
@Tag("full")
class LeaseRacesIT {
    private static final Logger LOGGER = Logger.getLogger("dev.holdfast.lock");

    /** Lincheck would take the first use of a log handler for a thread that hangs. */
    @BeforeAll
    static void silenceTheLog() {
        LOGGER.setLevel(Level.OFF);
    }

    @AfterAll
    static void logAgain() {
        LOGGER.setLevel(null);
    }

    /** Lincheck reads every object that a lease reaches, and cannot read the pool behind one of JUnit's workers. */
    @Test
    @Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void allAgreeAfterEveryInterleaving() {
        new ModelCheckingOptions()
                // By default, Lincheck takes the scan of a HashMap's 16 buckets for a spin loop. It then always
                // switches threads inside one critical section, and reports a livelock of the waiting thread.
                .loopIterationsBeforeThreadSwitch(20)
                .loopBound(200)
                .threads(2)
                .actorsBefore(0)
                .actorsPerThread(2)
                .actorsAfter(1)
                // An invocation that closes the client takes up to a second, mostly in Lincheck's tracking of objects.
                .iterations(20)
                .invocationsPerIteration(30)
                .check(Races.class);
    }

    /** Uses real threads and the real memory model. */
    @Test
    void allAgreeAfterEveryRun() {
        new StressOptions()
                .threads(3)
                .actorsBefore(0)
                .actorsPerThread(2)
                .actorsAfter(1)
                .iterations(30)
                .invocationsPerIteration(1000)
                .check(Races.class);
    }

    /** A 30 s lease on the memory backend, with the operations that race on it. */
    public static class Races {
        private static final LockRequest X = LockRequest.of("x").lease(Duration.ofSeconds(30));

        private final ManualTime time = new ManualTime();
        private final MemoryServer server = MemoryServer.durable(time);
        private final ScriptedProvider provider = new ScriptedProvider(server.link());
        private final AtomicInteger losses = new AtomicInteger();
        private final AtomicInteger released = new AtomicInteger();
        private final AtomicInteger late = new AtomicInteger();
        private final AtomicInteger closes = new AtomicInteger();
        private final LockClient client;
        private final Lease lease;
        private volatile @Nullable AcquireAttempt attempt;
        private volatile boolean over;
        /** Whether a release reported a failure to its caller because it, or its request, came too late. */
        private volatile boolean refused;

        public Races() throws InterruptedException {
            provider.acquire = (memory, sent, deadline) -> {
                attempt = sent;
                return null;
            };
            provider.hold = Ordered::new;
            client =
                    LockClient.open(provider, LockOptions.parse("memory:?operation-timeout=5m&close-timeout=5m"), time);
            lease = client.acquire(X);
            lease.onLost(why -> {
                losses.incrementAndGet();
                // Closing waits for the release of a lease with a listener, and this clock would never end that wait.
                if (closes.get() > 0) {
                    lease.release();
                }
            });
        }

        /** A hold that counts renewals that start after a release has started. */
        private final class Ordered extends ScriptedProvider.ScriptedHold {
            private volatile boolean releasing;

            Ordered(Hold granted) {
                super(granted);
            }

            @Override
            public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
                if (releasing) {
                    late.incrementAndGet();
                }
                return super.renew(lease, deadline);
            }

            @Override
            public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
                releasing = true;
                return super.release(deadline);
            }
        }

        /** The outcome depends on concurrent server state and is not linearizable, so it is not returned. */
        @Operation
        public void release() {
            ReleaseOutcome outcome = lease.release();
            if (outcome == ReleaseOutcome.RELEASED) {
                released.incrementAndGet();
            } else {
                refused = true;
            }
            over = true;
        }

        /** Once any thread has seen the end of the lease, no thread sees it as held, even during a release. */
        @Operation
        public void readState() {
            boolean before = over;
            boolean held = lease.isHeld();
            check(!(before && held), "held after its end");
            over |= !held;
        }

        /** Runs the next timer that is due within a third of the lease. */
        @Operation
        public void renew() {
            time.runNext(Duration.ofSeconds(10).toNanos());
        }

        /** Lets the whole lease pass without a renewal. */
        @Operation
        public void expire() {
            time.pass(Duration.ofSeconds(31).toNanos());
            over = true;
        }

        /** The backend reports the lock as lost, although the server still has it. */
        @Operation
        public void lose() {
            Objects.requireNonNull(attempt).lost(LeaseLoss.Cause.SESSION_ENDED, "reported by the backend");
            over = true;
        }

        /** Closes only once, because a second call would not wait for the first. */
        @Operation
        public void close() {
            if (closes.getAndIncrement() == 0) {
                client.close();
                over = true;
            }
        }

        @Validate
        public void allAgree() {
            time.pass(Duration.ofSeconds(31).toNanos());
            check(!lease.isHeld(), "still held");
            int ends = losses.get() + released.get();
            check(
                    ends <= 1,
                    "its end was reported twice: " + losses + " times as a loss, " + released + " times as a release");
            check(ends == 1 || refused, "its end was never reported");
            check(late.get() == 0, "renewed after its release");
            check(!server.isHeld("holdfast", "x"), "left at the server");
        }

        private static void check(boolean condition, String otherwise) {
            if (!condition) {
                throw new IllegalStateException(otherwise);
            }
        }
    }

    /** A clock that moves only on request, and runs all tasks on the calling thread. */
    private static final class ManualTime implements TimeSource {
        private record Due(Runnable task, long at) {}

        private final List<Due> timers = new ArrayList<>();
        private long now;

        @Override
        public synchronized long nanoTime() {
            return now;
        }

        @Override
        public synchronized Timer schedule(Runnable task, long at) {
            Due due = new Due(task, at);
            timers.add(due);
            return () -> {
                synchronized (this) {
                    timers.remove(due);
                }
            };
        }

        @Override
        public void execute(Runnable task) {
            task.run();
        }

        @Override
        @SuppressWarnings({"FutureReturnValueIgnored", "ThreadPriorityCheck"})
        public boolean await(CompletableFuture<?> signal, long deadline) throws InterruptedException {
            if (deadline - nanoTime() < Duration.ofSeconds(1).toNanos()) {
                // Only a poll is so short. Another thread ends it, and no signal does.
                Thread.yield();
                return signal.isDone();
            }
            try {
                signal.get();
            } catch (ExecutionException e) {
                return true;
            }
            return true;
        }

        /** Advances to the first timer within this many nanoseconds, if there is one, and runs it. */
        void runNext(long within) {
            Due next = take(within);
            if (next != null) {
                next.task().run();
            }
        }

        /** Advances the clock and runs all timers that have become due. */
        void pass(long nanos) {
            synchronized (this) {
                now += nanos;
            }
            for (Due next; (next = take(0)) != null; ) {
                next.task().run();
            }
        }

        private synchronized @Nullable Due take(long within) {
            Due first = null;
            for (Due due : timers) {
                if (due.at() - now <= within && (first == null || due.at() - first.at() < 0)) {
                    first = due;
                }
            }
            if (first != null) {
                timers.remove(first);
                now = Math.max(now, first.at());
            }
            return first;
        }
    }
}
