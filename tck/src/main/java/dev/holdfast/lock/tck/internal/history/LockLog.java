package dev.holdfast.lock.tck.internal.history;

import dev.holdfast.lock.Lease;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The part of a {@link HistoryRecorder} that concerns one lock. Thread-safe. */
final class LockLog {
    private final ArrayList<Grant> grants = new ArrayList<>();
    private final ArrayList<Probe> probes = new ArrayList<>();

    /** The grants that were not yet observed to have ended. */
    private final List<Grant> open = new ArrayList<>();

    /** For each client, the number of its calls that did not end as busy. */
    private final ConcurrentMap<String, Integer> calls;

    LockLog(ConcurrentMap<String, Integer> calls) {
        this.calls = calls;
    }

    /** Returns a log for a permit of this lock. It shares the calls, because each of them may request any permit. */
    LockLog forPermit() {
        return new LockLog(calls);
    }

    /** Records a lease. A lease that reenters an open hold joins the grant of that hold. */
    synchronized Grant add(LeaseRecord record, Lease lease, boolean mayReenter, LongSupplier clock) {
        for (Grant outer : mayReenter ? grants : List.<Grant>of()) {
            if (outer.isReenteredBy(record)) {
                outer.add(lease);
                return outer;
            }
        }
        Grant grant = new Grant(record, clock);
        grant.add(lease);
        grants.add(grant);
        open.add(grant);
        return grant;
    }

    synchronized void add(Probe probe) {
        probes.add(probe);
    }

    void countCall(String client, int change) {
        calls.merge(client, change, (count, more) -> count + more == 0 ? null : count + more);
    }

    /** Returns the clients to which the servers may have granted the lock, whether or not the clients know that. */
    Set<String> possibleHolders() {
        return Set.copyOf(calls.keySet());
    }

    /** Returns the remaining validity of the open grants that conflict with a grant in this mode, by owner ID. */
    Map<String, Duration> remaining(boolean shared) {
        return openGrants().stream()
                .filter(grant -> !shared || !grant.record().shared())
                .collect(Collectors.toUnmodifiableMap(
                        grant -> grant.record().id(), Grant::remaining, (old, last) -> last));
    }

    void observe() {
        openGrants().forEach(Grant::observe);
    }

    private synchronized List<Grant> openGrants() {
        open.removeIf(grant -> !grant.mayBeValid());
        return List.copyOf(open);
    }

    synchronized void copyTo(List<LeaseRecord> allLeases, List<Probe> allProbes) {
        grants.forEach(grant -> allLeases.add(grant.record()));
        allProbes.addAll(probes);
    }

    synchronized void forget(long before) {
        List<Grant> highest = Stream.of(true, false)
                .flatMap(shared -> grants.stream()
                        .filter(grant -> grant.record().shared() == shared)
                        .max(Comparator.comparingLong(
                                grant -> grant.record().token().orElse(0)))
                        .stream())
                .toList();
        grants.removeIf(grant -> !highest.contains(grant)
                && !grant.mayBeValid()
                && grant.record().validUntil() < before);
        probes.removeIf(probe -> probe.at() < before);
        grants.trimToSize();
        probes.trimToSize();
    }
}
