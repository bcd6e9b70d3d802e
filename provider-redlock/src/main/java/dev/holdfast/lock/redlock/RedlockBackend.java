package dev.holdfast.lock.redlock;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.redis.client.RedisNames;
import dev.holdfast.lock.redis.client.Reservations;
import dev.holdfast.lock.redis.client.jedis.ConnectionSource;
import dev.holdfast.lock.redlock.ReleaseSubscriptions.LockSubscription;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.Lookout;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backends;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/** Implements the backend SPI on a quorum of Redis nodes. {@link QuorumAcquirer} describes the algorithm. */
final class RedlockBackend implements LockBackend, ReleaseSignals, RenewTogether, Inspection {
    /** Limits the attempts after split votes, which look like a holder that has some votes on unreachable nodes. */
    private static final int MAX_SPLIT_RETRIES = 4;

    private static final System.Logger LOG = System.getLogger(RedlockBackend.class.getPackageName());

    private final RedlockSettings settings;
    private final TimeSource time;
    private final RedisNames names;
    private final RedlockProbe probe;
    private final Lookout lookout;
    private final NodeSet nodes;
    private final ReleaseSubscriptions subscriptions;
    private final Reservations reservations;
    private final QuorumReleaser releaser;
    private final QuorumAcquirer acquirer;
    private final QuorumRenewer renewer;
    private final RedlockInspector inspector;
    private final AtomicLong attemptNumbers = new AtomicLong();
    private volatile boolean isOpen;

    private RedlockBackend(List<ConnectionSource> sources, RedlockSettings settings, TimeSource time) {
        this.settings = settings;
        this.time = time;
        names = new RedisNames(settings.namespace());
        probe = new RedlockProbe(serverNames(sources), Duration.ofNanos(settings.maxLease()), this::guaranteesChanged);
        lookout = new Lookout(time, probe.observed(), this::reevaluate);
        nodes = new NodeSet(sources, settings, time, probe::update);
        reservations = new Reservations(time);
        subscriptions = new ReleaseSubscriptions(
                sources, nodes, names, reservations.clientId(), time, settings.operationTimeout());
        releaser = new QuorumReleaser(nodes, settings, time);
        acquirer = new QuorumAcquirer(nodes, releaser, lookout, settings, time);
        renewer = new QuorumRenewer(nodes, releaser, settings, time);
        inspector = new RedlockInspector(nodes, names, settings, time);
    }

    /** Connects to all nodes and probes them. */
    static RedlockBackend open(List<ConnectionSource> sources, RedlockSettings settings, TimeSource time)
            throws BackendException {
        RedlockBackend backend = new RedlockBackend(sources, settings, time);
        return Backends.open(String.join(", ", serverNames(sources)), backend::close, backend::connect);
    }

    private static List<String> serverNames(List<ConnectionSource> sources) {
        return sources.stream().map(ConnectionSource::server).toList();
    }

    private RedlockBackend connect() throws BackendException, InterruptedException {
        nodes.connect(time.nanoTime() + settings.openTimeout());
        probe.requireUsable();
        inspector.requirePermissions(time.nanoTime() + settings.operationTimeout());
        Observed atOpen = probe.observed();
        lookout.opened(atOpen);
        isOpen = true;
        if (!probe.observed().equals(atOpen)) {
            // A node has connected in the meantime.
            lookout.again();
        }
        lookout.probePeriodically();
        probe.warnings().forEach(warning -> LOG.log(System.Logger.Level.WARNING, warning));
        return this;
    }

    /** Runs before the changed node's next response is read, so a grant with its vote waits for the new result. */
    private void guaranteesChanged() {
        if (isOpen) {
            lookout.again();
        }
    }

    /** Never waits for a node, so a silent node delays no grant. A response that changes anything triggers a rerun. */
    private Observed reevaluate() {
        nodes.probe();
        return probe.observed();
    }

    @Override
    public boolean shortensLeases() {
        return true;
    }

    @Override
    public Observed observed() {
        return lookout.observed();
    }

    /** Returns the sorted names of the nodes that are connected and responsive. */
    List<String> connected() {
        return nodes.responsive();
    }

    @Override
    public Duration longestLease() {
        return Duration.ofNanos(settings.maxLease());
    }

    @Override
    public Duration effectiveLease(Duration requested, boolean renewed) {
        Duration longest = longestLease();
        if (requested.compareTo(longest) > 0) {
            throw new IllegalArgumentException("Requested lease (" + requested.toMillis() + " ms) exceeds "
                    + RedlockSettings.MAX_LEASE + " (" + longest.toMillis()
                    + " ms); request a shorter lease, or raise that option on every client of these nodes");
        }
        Duration lease = Duration.ofNanos(Math.max(requested.toNanos(), settings.shortestLease()));
        return Duration.ofMillis(Deadlines.ceilMillis(lease));
    }

    @Override
    public AcquireResult acquire(AcquireAttempt request, long deadline) throws BackendException, InterruptedException {
        LockSubscription subscription = request.mayQueue() ? subscriptions.find(request.name()) : null;
        if (subscription != null) {
            return acquireInQueue(request, subscription, deadline);
        }
        Reservations.Retries retries = reservations.retries(deadline);
        int splits = 0;
        while (true) {
            long start = time.nanoTime();
            QuorumAttempt attempt = newAttempt(request);
            QuorumAcquirer.Outcome outcome = requestVotes(attempt, request.mayQueue(), deadline);
            if (!(outcome instanceof QuorumAcquirer.Busy busy)) {
                return granted(attempt, (QuorumAcquirer.Granted) outcome);
            }
            boolean repeat = !request.mayQueue()
                    && (busy.reservedMillis() >= 0
                            ? retries.pause(busy.reservedMillis())
                            : busy.split()
                                    && splits++ < MAX_SPLIT_RETRIES
                                    && acquirer.pauseAfterSplit(start, deadline));
            if (!repeat) {
                return new AcquireResult.Busy(busy.retryAfter());
            }
        }
    }

    private AcquireResult acquireInQueue(AcquireAttempt request, LockSubscription subscription, long deadline)
            throws BackendException, InterruptedException {
        QuorumAttempt attempt = newAttempt(request);
        attempt.setQueueEntry(new QuorumAttempt.QueueEntry(
                reservations.clientId(), subscription.ticketForAttempt(), reservations.millis()));
        boolean wasSubscribed = subscription.isComplete();
        QuorumAcquirer.Outcome outcome;
        try {
            outcome = requestVotes(attempt, true, deadline);
        } catch (BackendException e) {
            // A client that cannot reach a quorum must not keep the votes that it can reach reserved.
            subscription.leaveQueue();
            throw e;
        }
        if (outcome instanceof QuorumAcquirer.Busy busy) {
            subscription.queued(busy.ticket());
            Duration maxSleep = subscription.maxSleep(wasSubscribed);
            return new AcquireResult.Busy(busy.retryAfter().compareTo(maxSleep) < 0 ? busy.retryAfter() : maxSleep);
        }
        subscription.leaveQueue();
        return granted(attempt, (QuorumAcquirer.Granted) outcome);
    }

    private QuorumAcquirer.Outcome requestVotes(QuorumAttempt attempt, boolean callerRetries, long deadline)
            throws BackendException, InterruptedException {
        long sentAt = time.nanoTime();
        QuorumAcquirer.Outcome outcome = acquirer.acquire(attempt, callerRetries, deadline);
        if (outcome instanceof QuorumAcquirer.Busy) {
            reservations.recordRefusal(sentAt);
        }
        return outcome;
    }

    private AcquireResult granted(QuorumAttempt attempt, QuorumAcquirer.Granted grant) {
        return new AcquireResult.Granted(new RedlockHold(attempt, renewer, releaser), grant.confirmedAt());
    }

    private QuorumAttempt newAttempt(AcquireAttempt request) {
        return new QuorumAttempt(
                nodes.size(), names, request.name(), request.id(), attemptNumbers.incrementAndGet(), request.lease());
    }

    @Override
    public boolean abandon(AcquireAttempt request, long deadline) throws BackendException, InterruptedException {
        // The rollback of each failed attempt covers silent nodes and late vote requests; see PendingReleases.
        releaser.abandon(newAttempt(request), deadline);
        return true;
    }

    @Override
    public List<HoldState> renew(List<Renewal> renewals, long deadline) throws InterruptedException {
        return renewer.renew(
                renewals.stream()
                        .map(renewal -> ((RedlockHold) renewal.hold()).attempt())
                        .toList(),
                renewals.stream().map(Renewal::lease).toList(),
                deadline);
    }

    @Override
    public Subscription subscribe(String name, Runnable mayBeFree, long deadline) throws InterruptedException {
        long limit = Deadlines.earlier(time.nanoTime() + settings.nodeTimeout(), deadline);
        return subscriptions.subscribe(name, mayBeFree, limit);
    }

    /** Reports no waiters, because the queues differ between nodes and may omit clients. */
    @Override
    public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        return new LockStatus(name, inspector.holder(name, deadline), Optional.empty());
    }

    @Override
    public Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
        return Optional.of(inspector.heldLocks(deadline));
    }

    @Override
    public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
        return inspector.revoke(name, holder, deadline);
    }

    @Override
    public void close() {
        lookout.close();
        subscriptions.close();
        nodes.close();
    }
}
