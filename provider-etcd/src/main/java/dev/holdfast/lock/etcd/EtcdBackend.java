package dev.holdfast.lock.etcd;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.QueueNext;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backends;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Implements the backend SPI for one etcd cluster by delegating to the queue, the renewer and the inspector. */
final class EtcdBackend implements LockBackend, QueueNext, RenewTogether, Inspection {
    /** The longest TTL that etcd grants. */
    private static final long MAX_LEASE_SECONDS = 9_000_000_000L;

    private final RequestRunner requests;
    private final EtcdNames names;
    private final EtcdProbe probe;
    private final LeasePool leasePool;
    private final LockDelay lockDelay;
    private final EtcdRenewer renewer;
    private final ContenderQueue queue;
    private final EtcdInspector inspector;

    private EtcdBackend(
            RequestRunner requests, EtcdNames names, EtcdProbe probe, EtcdSettings settings, TimeSource time) {
        this.requests = requests;
        this.names = names;
        this.probe = probe;
        this.leasePool = new LeasePool(requests, time);
        this.lockDelay = new LockDelay(settings, leasePool, probe, time);
        this.renewer = new EtcdRenewer(requests, lockDelay, time);
        this.queue = new ContenderQueue(requests, leasePool, lockDelay, probe, renewer, !settings.fifoRequired(), time);
        this.inspector = new EtcdInspector(requests, names);
    }

    /** Probes the cluster and returns the backend. Closes the connections if that fails. */
    static EtcdBackend open(MemberSelector members, EtcdSettings settings, TimeSource time) throws BackendException {
        return Backends.open(settings.servers(), members::close, () -> {
            RequestRunner requests = new RequestRunner(members, time, settings.operationTimeout());
            EtcdNames names = new EtcdNames(settings.prefix(), settings.namespace());
            return new EtcdBackend(requests, names, EtcdProbe.open(requests, names, settings, time), settings, time);
        });
    }

    @Override
    public boolean shortensLeases() {
        return true;
    }

    @Override
    public Observed observed() {
        return probe.observed();
    }

    @Override
    public Duration effectiveLease(Duration requested, boolean renewed) {
        long seconds = Deadlines.ceilSeconds(requested);
        if (seconds > MAX_LEASE_SECONDS) {
            throw new IllegalArgumentException(
                    "Requested lease (" + requested + ") exceeds etcd's maximum of " + MAX_LEASE_SECONDS + " s");
        }
        return Duration.ofSeconds(Math.max(seconds, probe.minLeaseSeconds()));
    }

    @Override
    public AcquireResult acquire(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        return queue.acquire(names.keys(attempt.name()), attempt, deadline);
    }

    @Override
    public AcquireResult releaseAndQueue(Hold from, AcquireAttempt next, long deadline)
            throws BackendException, InterruptedException {
        EtcdHold hold = (EtcdHold) from;
        hold.releasing();
        return queue.releaseAndEnqueue(hold.contender(), next, deadline);
    }

    @Override
    public boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        return queue.abandon(attempt, deadline);
    }

    @Override
    public List<HoldState> renew(List<Renewal> renewals, long deadline) throws InterruptedException {
        return renewer.renew(
                renewals.stream().map(renewal -> (EtcdHold) renewal.hold()).toList(), deadline);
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
        return Optional.of(inspector.heldLocks(deadline));
    }

    @Override
    public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
        return inspector.revoke(name, holder, deadline);
    }

    @Override
    public void close() {
        probe.close();
        queue.close();
        lockDelay.close();
        leasePool.close();
        renewer.close();
        requests.close();
    }
}
