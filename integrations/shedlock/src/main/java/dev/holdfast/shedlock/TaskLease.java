package dev.holdfast.shedlock;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The leases of one run of a task: that of its main lock, and those of its {@link ExtensionLocks}. Each of them keeps
 * other instances out. Thread-safe.
 */
final class TaskLease {
    private final LockClient client;
    private final Lease main;
    private final long mainMinimumUntil;
    private final ExtensionLocks extensions;
    /** Newest first, so that the main lock is released last. */
    private final List<Lease> leases = new CopyOnWriteArrayList<>();

    private final ReentrantLock changing = new ReentrantLock();

    /** The end of {@code lockAtMostFor}, which also applies while the task's transaction keeps the main lock. */
    private volatile long endsAt = System.nanoTime();

    private TaskLease(LockClient client, Lease main, Duration minimum) {
        this.client = client;
        this.main = main;
        this.mainMinimumUntil = System.nanoTime() + minimum.toNanos();
        this.extensions = new ExtensionLocks(client, main.name());
    }

    /** Takes over the lease of a main lock, or releases it if another run holds an extension or has just had this tick. */
    static Optional<TaskLease> start(LockClient client, Lease main, Duration minimum, StartRetries retries)
            throws InterruptedException {
        boolean started = false;
        try {
            TaskLease task = new TaskLease(client, main, minimum);
            if (retries.repeat(task.extensions::isAnyTaken) || retries.repeatsDelayedStart(main.name(), minimum)) {
                return Optional.empty();
            }
            // The listener exempts this lease from the check of plain leases before a commit.
            main.onLost(loss -> {});
            task.leases.add(main);
            started = true;
            return Optional.of(task);
        } finally {
            if (!started) {
                main.close();
            }
        }
    }

    /** Requests a lease that the client may rely on for the given time, as far as the backend's limit allows. */
    static LockRequest covering(LockClient client, LockRequest request, Duration time) {
        // The client gives up a lease 1% before the server does. The default lease is the minimum, because a very short
        // lease would not outlast a slow request.
        Duration covering = Collections.max(List.of(time.plus(time.dividedBy(90)), request.lease()));
        return request.lease(Collections.min(List.of(covering, client.longestLease())));
    }

    void endAt(long nanoTime) {
        endsAt = nanoTime;
    }

    boolean isHeld() {
        return leases.stream().anyMatch(Lease::isHeld);
    }

    /** Returns whether a lock is held. Asks the server too, because a long lease is rarely renewed. */
    boolean isStillHeld() {
        return leases.stream().anyMatch(lease -> lease.isHeld() && !isGoneFromServer(lease));
    }

    /** Compares tokens, because not every backend shows the lease's owner ID. Without a response, the lease decides. */
    private boolean isGoneFromServer(Lease lease) {
        if (lease.findToken().isEmpty()) {
            return false;
        }
        try {
            return client.inspect(lease.name())
                    .map(status -> status.holder()
                            .map(holder -> isAnother(holder, lease))
                            .orElse(true))
                    .orElse(false);
        } catch (LockException | IllegalStateException unavailableOrClosing) {
            return false;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private static boolean isAnother(LockStatus.Holder holder, Lease lease) {
        return holder.token().isPresent() && holder.token().getAsLong() != lease.token();
    }

    /**
     * Makes the server keep other instances out for the given time from now, and returns false if it cannot. Does not
     * revive a lost task, so the caller checks {@link #isHeld} afterwards.
     *
     * @throws LockException if the server does not confirm the extension; the earlier leases then remain
     */
    boolean cover(Duration time) {
        if (leases.stream().anyMatch(lease -> lease.remaining().compareTo(time) >= 0)) {
            return true;
        }
        boolean interrupted = Thread.interrupted();
        changing.lock();
        try {
            Optional<Lease> extension = extensions.acquire(request -> covering(client, request.awaitOnClose(), time));
            extension.ifPresent(this::replaceExtension);
            return extension.isPresent();
        } catch (IllegalArgumentException rejectedLease) {
            return false;
        } catch (InterruptedException e) {
            interrupted = true;
            return false;
        } finally {
            changing.unlock();
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void replaceExtension(Lease extension) {
        if (!isHeld()) {
            extension.close();
            return;
        }
        Lease previous = leases.get(0);
        leases.add(0, extension);
        if (leases.size() > 2 && main.isHeld()) {
            leases.remove(previous);
            previous.close();
        }
    }

    /**
     * Leaves the rest of an extension's {@code lockAtLeastFor} to the server, and releases the long leases, which would
     * block the next tick if this process died. Returns false if the caller must release them after that time instead.
     */
    boolean tryReleaseWithMinimum(Duration time) {
        try {
            Optional<Lease> minimum =
                    isHeld() ? extensions.acquire(request -> request.holdAtLeast(time)) : Optional.empty();
            minimum.ifPresent(Lease::close);
            // The main lock must have lasted until the new lock was taken; see ExtensionLocks.
            if (minimum.isPresent() && main.isHeld()) {
                release();
                retakeMain(time);
                return true;
            }
        } catch (LockException | IllegalStateException | IllegalArgumentException e) {
            HoldfastLockProvider.LOG.log(
                    System.Logger.Level.DEBUG, () -> "Cannot leave lockAtLeastFor of " + main + " to the server", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    /**
     * Keeps the released main lock taken for the given time too. An instance that got it would skip the task, but block it
     * for another {@code lockAtLeastFor}.
     */
    private void retakeMain(Duration time) throws InterruptedException {
        LockRequest request = LockRequest.of(main.name());
        Duration covered = Duration.ofNanos(mainMinimumUntil - System.nanoTime());
        if (covered.isNegative()) {
            client.tryAcquire(request.holdAtLeast(time)).ifPresent(Lease::close);
        } else if (time.compareTo(covered) > 0) {
            var unused = client.callAsync(
                    request.waitUpTo(covered.plusSeconds(1)).holdAtLeast(time.minus(covered)),
                    lease -> CompletableFuture.completedFuture(true));
        }
    }

    /** Releases the locks, or waits for another thread's release, so that they are free when this method returns. */
    void release() {
        changing.lock();
        try {
            leases.forEach(lease -> lease.closeWithin(Duration.ofNanos(endsAt - System.nanoTime())));
        } finally {
            changing.unlock();
        }
    }

    /** Releases before it logs, because a slow log handler must not extend {@code lockAtMostFor}. */
    void releaseAfterOverrun() {
        release();
        HoldfastLockProvider.LOG.log(
                System.Logger.Level.WARNING,
                "The task of " + main + " did not unlock within lockAtMostFor, so another instance may now start"
                        + " it too. Raise lockAtMostFor");
    }

    @Override
    public String toString() {
        return main.toString();
    }
}
