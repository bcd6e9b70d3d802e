package dev.holdfast.lock;

import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.Labels;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/**
 * Describes which lock to acquire, how long to wait for it, and how to hold it.
 *
 * <pre>{@code
 * LockRequest request = LockRequest.of("sku:" + sku)
 *         .waitUpTo(Duration.ofSeconds(5))   // then run() throws LockTimeoutException
 *         .lease(Duration.ofSeconds(15))     // renewed; a dead holder blocks others for about this long
 *         .reentrant();                      // this thread may acquire the lock again
 *
 * locks.run(request, lease -> repository.updateStock(sku, n));
 * }</pre>
 *
 * <p>Only the name is required. A request is not {@linkplain #reentrant() reentrant} by default, so a nested request
 * for the same lock waits like any other caller.
 *
 * <p>Requests are immutable and reusable; each method returns a modified copy. Invalid values are rejected here, before
 * any server is called.
 */
public final class LockRequest {
    /** The longest lease that can be requested. */
    public static final Duration MAX_LEASE = Duration.ofDays(365);

    /** The largest number of {@linkplain #permits permits}. */
    public static final int MAX_PERMITS = 64;

    private final RequestSpec spec;

    private LockRequest(RequestSpec spec) {
        this.spec = spec;
    }

    /**
     * Creates a request for a lock. It uses the default wait of the method that it is passed to, and a lease that is
     * renewed until the release. The lease is 30 seconds, or the backend's maximum if that is shorter.
     *
     * @param name any string of 1 to 1,024 UTF-8 bytes without lone surrogates; names that differ in any way are
     *     different locks
     * @throws IllegalArgumentException for any other string
     */
    public static LockRequest of(String name) {
        return new LockRequest(RequestSpec.of(Names.check(name)));
    }

    /**
     * Waits for at most this long while other owners hold the lock. Zero makes one attempt, which may take up to the
     * operation timeout, unless the request has {@link #retryFor}.
     *
     * @throws IllegalArgumentException if the wait is negative
     */
    public LockRequest waitUpTo(Duration wait) {
        long nanos = Durations.nanos(wait);
        if (nanos < 0) {
            throw new IllegalArgumentException("The wait must not be negative, but is " + wait
                    + "; use zero for a single attempt, or waitForever() for no limit");
        }
        return new LockRequest(spec.withWait(nanos));
    }

    /** Waits until the lock is granted, the thread is interrupted, or the client is closed. */
    public LockRequest waitForever() {
        return new LockRequest(spec.withWait(RequestSpec.UNLIMITED));
    }

    /**
     * Lets a call that does not wait outlast an outage. The call repeats its request, with the same owner ID, after each
     * failure that a waiting call would retry. It ends as soon as the lock is granted or busy, and throws the failure once
     * this time has passed since the call began. The first request always gets the operation timeout. The default is
     * zero, which makes one attempt.
     *
     * <p>For a {@linkplain LockClient#tryRun scheduled job}, lengthen {@link #holdAtLeast} by the same time, because the
     * retries can make an instance late. <b>If a restart erases the locks</b>, as on a default Redis, an instance that
     * retries through it can repeat a job that another instance has just run. If an outage ends just as one instance gives
     * up, its last request can hold the lock for a moment, and the others then skip the job.
     *
     * <p>A call that waits retries until its wait ends anyway. The acquire call throws {@link IllegalArgumentException}
     * if that wait is shorter than this time, or if the call requests several locks or one of several {@link #permits}.
     *
     * @throws IllegalArgumentException if the time is negative
     */
    public LockRequest retryFor(Duration time) {
        long nanos = Durations.nanos(time);
        if (nanos < 0) {
            throw new IllegalArgumentException(
                    "retryFor must not be negative, but is " + time + "; use zero for a single attempt");
        }
        return new LockRequest(spec.withRetry(nanos));
    }

    /**
     * Sets the length of the lease, which is renewed in the background until the release. If the holder dies, the lock
     * stays taken for about this long.
     *
     * @throws IllegalArgumentException if the lease is not positive or exceeds {@link #MAX_LEASE}
     */
    public LockRequest lease(Duration lease) {
        return new LockRequest(spec.withLease(Durations.requireLease(lease, MAX_LEASE), true));
    }

    /**
     * Holds the lock for at most this long. The lease is not extended, and becomes {@link LeaseState#LOST} at its end
     * unless it was released. It lasts even if the application keeps no reference to it. If the lock is revoked, it
     * stays busy for this client until the next check of the lease, for up to a third of this time.
     *
     * @throws IllegalArgumentException if the lease is not positive or exceeds {@link #MAX_LEASE}
     */
    public LockRequest fixedLease(Duration lease) {
        return new LockRequest(spec.withLease(Durations.requireLease(lease, MAX_LEASE), false));
    }

    /**
     * Sets the maximum hold time, counted from the grant. When it is reached, the lease becomes {@link LeaseState#LOST}
     * and the lock is freed.
     *
     * @throws IllegalArgumentException if the time is not positive
     */
    public LockRequest maxHold(Duration maxHold) {
        long nanos = Durations.nanos(maxHold);
        if (nanos <= 0) {
            throw new IllegalArgumentException("maxHold must be positive, but is " + maxHold + Durations.RENEWAL_HINT);
        }
        return new LockRequest(spec.withMaxHold(nanos));
    }

    /**
     * Sets the minimum hold time: the lock stays taken for this long after the grant, even if it is released earlier.
     * Use it for a {@linkplain LockClient#tryRun scheduled job} that several machines start by slightly different
     * clocks. An early release returns {@link ReleaseOutcome#DEFERRED} at once. No caller gets the lock before the time
     * has passed, including other callers of this client.
     *
     * <p><b>If the client closes earlier</b>, it leaves the rest of that time to the server. If the process exits instead,
     * a server that expires leases ({@link HoldModel#LEASE}) keeps the lock until its lease ends. A shorter lease is
     * therefore extended to the minimum hold time, and a longer one is cut to about that time after the release, if the
     * backend can. Where a session or a connection holds the lock, the lock ends with it, usually earlier.
     *
     * <p>The minimum also applies if the lease expires, but not if the lock is revoked or the acquire call throws. A
     * reentrant lease has the minimum of the outer lease. If {@link #fixedLease} or {@link #maxHold} is shorter than the
     * minimum, the acquire call throws {@link IllegalArgumentException}.
     *
     * @throws IllegalArgumentException if the time is not positive or exceeds {@link #MAX_LEASE}
     */
    public LockRequest holdAtLeast(Duration minimum) {
        if (minimum.isNegative() || minimum.isZero() || minimum.compareTo(MAX_LEASE) > 0) {
            throw new IllegalArgumentException(
                    "holdAtLeast must be positive and at most " + MAX_LEASE + ", but is " + minimum);
        }
        return new LockRequest(spec.withMinimumHold(minimum.toNanos()));
    }

    /**
     * Lets the calling thread reenter a lock that it already holds, if the outer request was also reentrant and the
     * provider supports reentrancy. Both leases have the same token and expiry. No server is called, and the last
     * release frees the lock.
     */
    public LockRequest reentrant() {
        return new LockRequest(spec.withReentrancy(null));
    }

    /**
     * Makes the request {@linkplain #reentrant() reentrant} for an owner object instead of the calling thread. Owners
     * are compared with {@code equals}, which must not block. A call reenters only if the owner already holds the lock;
     * concurrent calls of one owner that start before any of them holds it wait for each other.
     */
    public LockRequest owner(Object owner) {
        return new LockRequest(spec.withReentrancy(Objects.requireNonNull(owner, "owner")));
    }

    /**
     * Makes {@link LockClient#close()} treat the lease like a running {@link LockClient#run} body until it is released.
     * Use it for work that does not fit into a body, such as a task that changes threads. Closing on
     * the thread that acquired the lease does not wait for it.
     */
    public LockRequest awaitOnClose() {
        return new LockRequest(spec.withAwaitOnClose());
    }

    /**
     * States that the lock guards no data of the caller's transaction. The Spring Boot starter then treats it like a name
     * in {@code holdfast.transactions.ignore}. The modules for Quarkus and Micronaut then allow the lock inside a
     * transaction.
     */
    public LockRequest ignoreTransactions() {
        return new LockRequest(spec.withIgnoredTransactions());
    }

    /**
     * Names the holder for operators, in place of the option {@link LockOptions#LABEL}. The label becomes part of the
     * owner ID, so everybody who can read the servers sees it; see {@link LockStatus.Holder#label()}.
     *
     * @param text 1 to 30 characters of {@code A-Z a-z 0-9 . _ -}, or {@code auto} for the host name and process ID
     * @throws IllegalArgumentException for any other text
     */
    public LockRequest label(String text) {
        try {
            return new LockRequest(spec.withLabel(Labels.resolve(text)));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("The label " + Names.quoted(text) + " is invalid; " + e.getMessage(), e);
        }
    }

    /**
     * Requests one of several permits, so that up to {@code count} leases are valid at once. Permit 0 is the lock itself,
     * and permit {@code i} is the lock {@code NAME#permit-i}. No count is stored: callers that disagree get at most the
     * largest count in use.
     *
     * <p>A new caller looks for a free permit. If it finds none, its client queues at the lock {@code NAME#queue}. A
     * client may reuse a permit for a time slice of at most 4.5 s before it gives way to other clients. A fencing token
     * orders only the holders of one {@linkplain Lease#permit() permit}. If the name has more than 1,014 bytes, the names
     * with a suffix begin with {@code sha256:} and its hexadecimal hash instead.
     *
     * <ul>
     *   <li>A caller can wait for one time slice, plus 10 to 20 round trips for each client ahead of it. Permits therefore
     *       stay idle if dozens of clients wait, so use fewer clients with more callers each.
     *   <li>The first waiting client can stall the queue for up to ten seconds if it dies or uses a smaller count, or
     *       until the queue's lock is free if the provider has no inspection.
     *   <li>A wait of less than ten round trips can miss a free permit. Waits below half a second try every permit, and
     *       many of them can overload the servers.
     * </ul>
     *
     * <p>The acquire call throws {@link IllegalArgumentException} if the request is also reentrant. Groups and
     * {@code Lock} views do not support permits.
     *
     * @throws IllegalArgumentException if the count is not between 1 and {@link #MAX_PERMITS}
     */
    public LockRequest permits(int count) {
        if (count < 1 || count > MAX_PERMITS) {
            throw new IllegalArgumentException("permits must be between 1 and " + MAX_PERMITS + ", but is " + count);
        }
        return new LockRequest(spec.withPermits(count));
    }

    /**
     * Requests the lock as a reader: other shared requests may hold it at the same time, and a plain request is the
     * writer. Each reader has its own lease, owner ID and fencing token. Of two grants of which at least one is
     * exclusive, the later has the larger token; readers have no order among themselves.
     *
     * <p>A waiting writer holds back later readers, even a second request by a thread that already reads. Make nested
     * requests {@linkplain #reentrant() reentrant}: a shared request then reenters its owner's lease of either mode.
     *
     * <p><b>A lease cannot be upgraded.</b> An exclusive request throws {@link IllegalStateException} at once if its
     * reentrant owner reads the lock, or if its thread is inside a body or a view that does. Without a common owner, the
     * client cannot recognize an upgrade that involves {@link LockClient#acquire acquire}, an asynchronous call, or a
     * direct request inside an annotated method. The exclusive request then waits until its limit, and holds back new
     * readers meanwhile.
     *
     * <table class="striped">
     *   <caption>Nested requests</caption>
     *   <tr><th>The caller holds</th><th>and asks for</th>
     *       <th>With {@code reentrant()}, one {@code owner(o)} or a view</th><th>Otherwise</th></tr>
     *   <tr><td>shared</td><td>shared</td>
     *       <td>reenters</td><td>a second lease, which <b>can wait behind a writer</b></td></tr>
     *   <tr><td>exclusive</td><td>shared</td>
     *       <td>reenters; the lock stays exclusive</td><td>waits for itself until its limit</td></tr>
     *   <tr><td>shared</td><td>exclusive</td>
     *       <td>throws {@code IllegalStateException}</td><td>throws inside {@code run} or {@code call}</td></tr>
     * </table>
     *
     * <p>The acquire call throws {@link UnsupportedOperationException} unless the backend offers
     * {@linkplain LockGuarantees#sharedLocks() shared locks}, and {@link IllegalArgumentException} if the request also
     * has {@link #permits} or {@link #holdAtLeast}.
     */
    public LockRequest shared() {
        return new LockRequest(spec.withShared());
    }

    /** Returns whether the request is {@linkplain #shared() shared}. */
    public boolean isShared() {
        return spec.shared();
    }

    /** Returns the name of the lock. */
    public String name() {
        return spec.name();
    }

    /** Returns the wait limit, or empty if the request sets none. {@link #waitForever()} sets one of over a century. */
    public Optional<Duration> waitLimit() {
        return spec.waitNanos() < 0 ? Optional.empty() : Optional.of(Duration.ofNanos(spec.waitNanos()));
    }

    /** Returns the requested length of the lease. A backend may round it up; see {@link Lease#duration()}. */
    public Duration lease() {
        return spec.lease();
    }

    /** Returns whether the lease is renewed in the background. */
    public boolean isRenewed() {
        return spec.renewed();
    }

    RequestSpec spec() {
        return spec;
    }

    @Override
    public String toString() {
        return "LockRequest[" + Names.printable(name()) + (isShared() ? ", shared]" : "]");
    }
}
