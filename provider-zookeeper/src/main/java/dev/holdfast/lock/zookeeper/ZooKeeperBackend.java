package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.Lookout;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backends;
import dev.holdfast.lock.spi.support.CleanupPipeline;
import dev.holdfast.lock.spi.support.WaiterLimit;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.apache.zookeeper.client.ConnectStringParser;

/**
 * Implements locks with ZooKeeper's lock recipe. Each contender creates an ephemeral sequential znode under the lock's
 * parent znode, and holds the lock once no conflicting contender precedes it. The fencing token is that znode's czxid.
 *
 * <p>The backend does not implement {@code QueueNext}: the next local waiter enqueues while another client holds the
 * lock, so its request delays no grant.
 */
final class ZooKeeperBackend implements LockBackend, RenewTogether, Inspection {
    /** Every server responds to this four-letter command, even if only to say that it is disabled. */
    private static final byte[] TLS_CHECK_COMMAND = "srvr".getBytes(StandardCharsets.US_ASCII);

    private static final Duration MIN_FIXED_LEASE = Duration.ofMillis(100);

    private final CuratorClient client;
    private final ZooKeeperSettings settings;
    private final TimeSource time;
    private final ZooKeeperNames names;
    private final SessionManager sessions;
    private final SessionActivityCheck activity;
    private final ServerVersions versions;
    private final ZooKeeperProbe probe;
    private final Lookout lookout;
    private final SessionHeartbeat heartbeat;
    private final ZooKeeperRenewer renewer;
    private final UnresolvedCreates unresolved;
    private final ParentCleaner cleaner;
    private final LockNodeCreator creator;
    private final ZooKeeperInspector inspector;
    private volatile Duration sessionTimeout;

    private ZooKeeperBackend(CuratorClient client, ZooKeeperSettings settings, TimeSource time) {
        this.client = client;
        this.settings = settings;
        this.time = time;
        sessionTimeout = settings.sessionTimeout();
        String curatorNamespace = client.curator().getNamespace();
        names = new ZooKeeperNames(
                (curatorNamespace.isEmpty() ? "" : "/" + curatorNamespace) + settings.path(), settings.namespace());
        ConnectionWatchdog watchdog = new ConnectionWatchdog(client, time, settings.operationTimeout());
        sessions = new SessionManager(client, settings, watchdog, time, this::connected);
        heartbeat = new SessionHeartbeat(sessions, watchdog, client.leaderContact(), time, this::longestLease);
        activity = new SessionActivityCheck(client, sessions, time, this::requestProbe);
        versions = new ServerVersions(new ServerSurvey(settings, time)::versions, time, this::requestProbe);
        probe = new ZooKeeperProbe(client, sessions, settings, activity, versions, time);
        // The first probe replaces the initial value before the backend is returned.
        lookout = new Lookout(time, new Observed(ZooKeeperGuarantees.DECLARED, List.of()), this::probe);
        LockQueue queue = new LockQueue(sessions);
        renewer = new ZooKeeperRenewer(sessions, time, this::certain, settings.juteMaxBuffer());
        unresolved = new UnresolvedCreates(
                client,
                sessions,
                names,
                new CleanupPipeline<>(time, settings.sessionTimeout().toNanos()));
        cleaner = new ParentCleaner(sessions, settings, time);
        TransactionBatcher deletes =
                new TransactionBatcher(settings.servers(), watchdog, time, settings.juteMaxBuffer());
        ZooKeeperReleaser releaser = new ZooKeeperReleaser(sessions, queue, cleaner, deletes);
        LockContext context = new LockContext(
                client,
                sessions,
                queue,
                renewer,
                releaser,
                unresolved,
                lookout,
                new WaiterLimit(time),
                time,
                settings.operationTimeout());
        creator = new LockNodeCreator(client, names, context, cleaner, settings.juteMaxBuffer());
        inspector = new ZooKeeperInspector(sessions, names, queue);
    }

    /** Connects and probes the servers. Closes the client if that fails. */
    static ZooKeeperBackend open(CuratorClient client, ZooKeeperSettings settings, TimeSource time)
            throws BackendException {
        ZooKeeperBackend backend = new ZooKeeperBackend(client, settings, time);
        return Backends.open(settings.servers(), backend::close, backend::connect);
    }

    private ZooKeeperBackend connect() throws BackendException, InterruptedException {
        long connectDeadline = time.nanoTime() + settings.connectionTimeout().toNanos();
        if (settings.tls().isPresent()) {
            // ZooKeeper's client retries a failed handshake forever and never reports the cause.
            List<InetSocketAddress> addresses = new ConnectStringParser(settings.servers()).getServerAddresses();
            settings.tls().get().greet(addresses, TLS_CHECK_COMMAND, List.of(), time, connectDeadline);
        }
        Session session = sessions.session(connectDeadline);
        long deadline = time.nanoTime() + settings.operationTimeout();
        heartbeat.ensureRunning();
        probe.requirePermissions(session, names.root(), deadline);
        awaitProbe(deadline);
        sessions.ensemble().requireOneEnsemble(session);
        versions.awaitRead();
        awaitProbe(time.nanoTime() + settings.operationTimeout());
        awaitRequiredExclusion();
        lookout.opened(lookout.observed());
        lookout.probePeriodically();
        return this;
    }

    /** Waits for the {@link SessionActivityCheck} if the application requires a claim that depends on it. */
    private void awaitRequiredExclusion() throws BackendException, InterruptedException {
        LockGuarantees effective = lookout.observed().effective();
        if (settings.requirements().stream().anyMatch(r -> ZooKeeperGuarantees.lacksOnlyExclusion(r, effective))) {
            long timeout = LeaderContact.reportingDelay(sessionTimeout) + 2 * settings.operationTimeout();
            if (!activity.await(time.nanoTime() + timeout)) {
                throw ZooKeeperErrors.timedOut(settings.servers(), "sync");
            }
            requestProbe();
            awaitProbe(time.nanoTime() + settings.operationTimeout());
        }
    }

    private Observed probe() throws BackendException, InterruptedException {
        heartbeat.ensureRunning();
        return probe.probe();
    }

    private void requestProbe() {
        lookout.again();
    }

    private void awaitProbe(long deadline) throws BackendException, InterruptedException {
        if (!lookout.awaitProbe(deadline)) {
            throw ZooKeeperErrors.timedOut(settings.servers(), "getConfig");
        }
    }

    /** Runs after every connect and reconnect. Each server may negotiate a different session timeout. */
    private void connected(Session session) {
        Duration negotiated = session.timeout();
        if (negotiated.compareTo(certain(sessionTimeout)) < 0) {
            session.loseHolds(
                    LeaseLoss.Cause.GUARANTEES_LOWERED,
                    "the session timeout dropped to " + negotiated.toMillis()
                            + " ms after a reconnect, which is shorter than the lease's validity");
        }
        sessionTimeout = negotiated;
        versions.expire();
        lookout.again();
    }

    @Override
    public Observed observed() {
        return lookout.observed();
    }

    @Override
    public Duration longestLease() {
        return sessionTimeout;
    }

    @Override
    public Duration effectiveLease(Duration requested, boolean renewed) {
        if (!renewed) {
            return requested.compareTo(MIN_FIXED_LEASE) < 0 ? MIN_FIXED_LEASE : requested;
        }
        Duration timeout = sessionTimeout;
        if (requested.compareTo(timeout) > 0) {
            String setting = client.isOwned() ? "the option session-timeout" : "the CuratorFramework's session timeout";
            throw new IllegalArgumentException("Requested lease (" + requested.toMillis()
                    + " ms) exceeds the session timeout negotiated with " + settings.servers() + " ("
                    + timeout.toMillis() + " ms). Request a shorter lease, or raise " + setting
                    + " and, if necessary, the servers' maxSessionTimeout");
        }
        return timeout;
    }

    /**
     * Returns at most 7/12 of the session timeout. The leader counts the timeout from the last activity reported to it,
     * which {@link SessionHeartbeat} keeps less than 5/12 of the timeout before a confirming write. If that activity is
     * older, {@link Confirmation#leaseStart} shortens the lease.
     */
    @Override
    public Duration certain(Duration lease) {
        Duration limit = sessionTimeout.multipliedBy(7).dividedBy(12);
        return lease.compareTo(limit) < 0 ? lease : limit;
    }

    @Override
    public Duration renewalInterval(Duration lease) {
        return certain(lease).dividedBy(ZooKeeperRenewer.RENEWALS_PER_VALIDITY);
    }

    @Override
    public AcquireResult acquire(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        heartbeat.ensureRunning();
        return creator.acquire(attempt, deadline);
    }

    @Override
    public boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        return unresolved.abandon(attempt, deadline);
    }

    @Override
    public List<HoldState> renew(List<Renewal> renewals, long deadline) throws BackendException, InterruptedException {
        heartbeat.ensureRunning();
        return renewer.renew(
                renewals.stream().map(renewal -> (ZooKeeperHold) renewal.hold()).toList(), deadline);
    }

    @Override
    public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        return inspector.inspect(name, deadline);
    }

    @Override
    public List<LockStatus.Holder> sharedHolders(String name, long deadline)
            throws BackendException, InterruptedException {
        return inspector.sharedHolders(name, deadline);
    }

    @Override
    public Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
        return inspector.heldLocks(deadline);
    }

    @Override
    public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
        return inspector.revoke(name, holder, deadline);
    }

    @Override
    public void close() {
        cleaner.close();
        heartbeat.close();
        lookout.close();
        activity.cancel();
        if (!client.isOwned()) {
            unresolved.deleteAllInBackground();
        }
        sessions.close();
    }
}
