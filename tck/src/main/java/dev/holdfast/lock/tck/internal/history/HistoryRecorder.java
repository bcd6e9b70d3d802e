package dev.holdfast.lock.tck.internal.history;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Records the history of one check. Thread-safe.
 *
 * <p>A lease is observed when its lock is granted, before its release and for each snapshot. An observation reads the
 * clock first and {@link Lease#isHeld()} second, so a stall between the two cannot make the lease seem valid for longer
 * than it was.
 */
public final class HistoryRecorder {
    private final LongSupplier clock;
    private final LockGuarantees claims;
    private final AtomicLong lastTime = new AtomicLong(Long.MIN_VALUE);
    private final AtomicLong faultFreeUntil = new AtomicLong(Long.MAX_VALUE);

    // Guarded by this. No method of a lease that can end its hold is called under the monitor.
    private final Map<LockId, LockLog> locks = new LinkedHashMap<>();
    private final List<Supplier<Waiver>> waivers = new ArrayList<>();
    private final List<Supplier<List<LeaseRecord>>> processes = new ArrayList<>();

    /** Creates a recorder for a provider with the given effective guarantees. */
    public HistoryRecorder(LongSupplier clock, LockGuarantees claims) {
        this.clock = clock;
        this.claims = claims;
    }

    /** Returns a time that exceeds all earlier ones, which orders the steps within one instant of virtual time. */
    public long now() {
        return lastTime.accumulateAndGet(clock.getAsLong(), (last, time) -> Math.max(last + 1, time));
    }

    /** Records the start of an acquire call. The requested mode counts, because the caller acts on it. */
    public Call call(String client, LockId lock, boolean shared) {
        return new Call(client, lock, shared, log(lock));
    }

    /** An acquire call in progress. */
    public final class Call {
        private final String client;
        private final LockId lock;
        private final boolean shared;
        private final LockLog log;
        private final long requestedAt = now();

        private Call(String client, LockId lock, boolean shared, LockLog log) {
            this.shared = shared;
            this.client = client;
            this.lock = lock;
            this.log = log;
            log.countCall(client, 1);
        }

        /**
         * Records the grant, and observes all leases of the lock. A permit is recorded under its own lock.
         *
         * @param mayReenter whether the call may share the hold of another lease of its client
         */
        public Grant granted(Lease lease, boolean mayReenter) {
            long grantedAt = now();
            LockId grantedLock = lease.permit().isPresent() ? new LockId(lock.namespace(), lease.name()) : lock;
            LockLog grantedLog = log(grantedLock, log::forPermit);
            Grant grant = grantedLog.add(
                    new LeaseRecord(
                            grantedLock,
                            client,
                            lease.id(),
                            shared,
                            lease.findToken(),
                            requestedAt,
                            grantedAt,
                            grantedAt,
                            grantedLog.remaining(shared),
                            null),
                    lease,
                    mayReenter,
                    HistoryRecorder.this::now);
            grantedLog.observe();
            return grant;
        }

        /** Records that the lock was busy. */
        public void busy() {
            log.add(new Probe(lock, client, requestedAt, now(), true));
            log.countCall(client, -1);
        }

        /** Records that the call threw. */
        public void failed() {
            log.add(new Probe(lock, client, requestedAt, now(), false));
        }
    }

    /** Includes the leases that other processes report, in this and all later snapshots. */
    public synchronized void include(Supplier<List<LeaseRecord>> reported) {
        expectFault();
        processes.add(reported);
    }

    /** Records that the check may inject a fault from now on. */
    public void expectFault() {
        faultFreeUntil.accumulateAndGet(now(), Math::min);
    }

    /** Returns a time before the first recorded or expected fault. */
    public long faultFreeUntil() {
        return faultFreeUntil.get();
    }

    /** A revocation or fault in progress. */
    public interface Disruption {
        /** Records that it has ended, so that later grants are not exposed to it. Idempotent. */
        void end();
    }

    /** Records the start of a fault of the servers. */
    public Disruption beginFault(Fault fault) {
        return beginFault(fault, claims);
    }

    /** Records the start of a fault that can affect every client, for servers with the given guarantees. */
    public Disruption beginFault(Fault fault, LockGuarantees guarantees) {
        return begin(fault.toString(), fault, unclaimed(fault, guarantees), lease -> true);
    }

    /**
     * Records a fault of one client or its route. The fault never ends, because a late request can harm any later holder
     * of a lock that the client has requested.
     */
    public void clientFault(Fault fault, String client) {
        begin(
                fault + " of " + client,
                fault,
                unclaimed(fault, claims),
                lease -> lease.holder().equals(client)
                        || log(lease.lock()).possibleHolders().contains(client));
    }

    /** Records the start of a server state about which providers claim nothing. */
    public Disruption beginUnclaimed(String description) {
        return begin(description, null, EnumSet.of(Property.EXCLUSION, Property.TOKEN_ORDER), lease -> true);
    }

    /** Records the start of a revocation. It may end a session, and so exposes all leases of the lock's holder. */
    public synchronized Disruption beginRevocation(LockId lock) {
        LockLog log = log(lock);
        Set<String> holders = ConcurrentHashMap.newKeySet();
        Disruption revocation = begin(
                "the revocation of " + lock.name(),
                null,
                EnumSet.of(Property.EXCLUSION),
                lease -> lease.lock().equals(lock) || holders.contains(lease.holder()));
        holders.addAll(log.possibleHolders());
        return () -> {
            holders.addAll(log.possibleHolders());
            revocation.end();
        };
    }

    private Set<Property> unclaimed(Fault fault, LockGuarantees guarantees) {
        Set<Property> unclaimed = EnumSet.of(Property.EXCLUSION, Property.TOKEN_ORDER);
        unclaimed.removeIf(property -> Claims.cover(guarantees, property, fault));
        if (guarantees.fencing() == Fencing.NONE && claims.fencing() == Fencing.NONE) {
            unclaimed.remove(Property.TOKEN_ORDER);
        } else if (guarantees.fencing().compareTo(Fencing.ORDERED) < 0) {
            unclaimed.add(Property.TOKEN_ORDER);
        }
        return unclaimed;
    }

    private synchronized Disruption begin(
            String description, @Nullable Fault fault, Set<Property> waived, Predicate<LeaseRecord> scope) {
        expectFault();
        long from = now();
        AtomicLong to = new AtomicLong(Long.MAX_VALUE);
        if (!waived.isEmpty()) {
            waivers.add(() -> new Waiver(description, fault, waived, from, to.get(), scope));
        }
        return () -> to.compareAndSet(Long.MAX_VALUE, now());
    }

    /** Observes all leases, and returns the history so far. */
    public CheckHistory snapshot() {
        logs().forEach(LockLog::observe);
        List<LeaseRecord> leases = new ArrayList<>();
        List<Probe> probes = new ArrayList<>();
        logs().forEach(log -> log.copyTo(leases, probes));
        synchronized (this) {
            processes.forEach(reported -> leases.addAll(reported.get()));
            // The waivers are read last, so that the snapshot has each one that began before any of its grants.
            return new CheckHistory(
                    claims.fencing(),
                    leases,
                    probes,
                    waivers.stream().map(Supplier::get).toList());
        }
    }

    /** Discards the probes and ended leases before the given time, except the highest tokens of each lock. */
    public void forget(long before) {
        logs().forEach(log -> log.forget(before));
    }

    /** Discards all records of a lock. */
    public synchronized void forget(LockId lock) {
        locks.remove(lock);
    }

    private LockLog log(LockId lock) {
        return log(lock, () -> new LockLog(new ConcurrentHashMap<>()));
    }

    private synchronized LockLog log(LockId lock, Supplier<LockLog> ifAbsent) {
        return locks.computeIfAbsent(lock, id -> ifAbsent.get());
    }

    private synchronized List<LockLog> logs() {
        return List.copyOf(locks.values());
    }
}
