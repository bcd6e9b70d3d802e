package dev.holdfast.lock.tck.internal.nemesis;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import java.time.Duration;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;

/** A thread that repeatedly acquires a lock, updates its counter and releases it, with randomized parameters. */
final class NemesisWorker implements Callable<String> {
    private final CheckContext ctx;
    private final NemesisRun run;
    private final ReopenableClient client;
    private final String name;
    private final SplittableRandom random;
    private final AtomicInteger interrupts = new AtomicInteger();

    NemesisWorker(CheckContext ctx, NemesisRun run, ReopenableClient client, String name, long seed) {
        this.ctx = ctx;
        this.run = run;
        this.client = client;
        this.name = name;
        random = new SplittableRandom(seed);
    }

    /** Announces an injected interrupt, to distinguish it from a spurious one. */
    void expectInterrupt() {
        interrupts.incrementAndGet();
    }

    @Override
    public String call() {
        while (!run.isStopped()) {
            try {
                round();
                run.pause(random);
            } catch (InterruptedException e) {
                if (interrupts.getAndUpdate(n -> Math.max(0, n - 1)) == 0 && !run.isStopped()) {
                    run.checker()
                            .recordViolation(
                                    Property.PROGRESS, "%s was not interrupted, but its call threw %s", name, e);
                }
            } catch (RuntimeException | Error e) {
                run.checker()
                        .recordViolation(Property.PROGRESS, "%s got an exception that no rule allows: %s", name, e);
            }
        }
        return name;
    }

    private void round() throws InterruptedException {
        HistoryChecker.Counter counter = run.counter(random);
        Duration wait = ctx.lease().multipliedBy(random.nextInt(5)).dividedBy(2);
        boolean fixed = random.nextInt(5) == 0;
        boolean outlivesLease = fixed && random.nextBoolean();
        boolean releasesTwice = random.nextInt(5) == 0;
        Duration hold = Duration.ofNanos(NemesisSchedule.randomFraction(random, ctx.lease(), 0.005, fixed ? 1.2 : 0.3));
        LockRequest request = ctx.request(counter.name()).waitUpTo(wait);
        HistoryChecker.AcquireCall attempt = run.checker().new AcquireCall(name, counter);
        Optional<Lease> granted = tryAcquire(attempt, fixed ? request.fixedLease(ctx.lease()) : request, wait);
        if (granted.isEmpty()) {
            return;
        }
        Lease lease = granted.get();
        try {
            attempt.granted(lease);
            if (outlivesLease) {
                ctx.sleep(ctx.lease().plus(hold));
            } else {
                hold(attempt, lease, hold);
            }
        } finally {
            attempt.update(lease);
            attempt.holds(lease);
            attempt.released(lease, lease.release());
            if (releasesTwice) {
                attempt.released(lease, lease.release());
            }
        }
    }

    private Optional<Lease> tryAcquire(HistoryChecker.AcquireCall attempt, LockRequest request, Duration wait)
            throws InterruptedException {
        LockClient lockClient = client.lockClient();
        try {
            Optional<Lease> lease = lockClient.tryAcquire(request);
            if (lease.isEmpty()) {
                run.checker().recordBusy();
            }
            return lease;
        } catch (LockException e) {
            run.checker().failed(name, e);
        } catch (IllegalStateException e) {
            if (client.isInUse(lockClient)) {
                throw e;
            }
        } finally {
            attempt.ended(wait);
        }
        return Optional.empty();
    }

    /** Holds the lock for the given time or until it is lost. */
    private void hold(HistoryChecker.AcquireCall attempt, Lease lease, Duration hold) throws InterruptedException {
        long from = ctx.now();
        Duration step = hold.dividedBy(5).plusNanos(1);
        while (attempt.holds(lease) && ctx.since(from).compareTo(hold) < 0) {
            ctx.sleep(step);
        }
    }
}
