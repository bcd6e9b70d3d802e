package dev.holdfast.lock.redis;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.ProbeCache;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * Probes the primaries periodically, after connection changes and on demand, and caches the result. On a Cluster, the
 * primary with the weakest guarantees stands for all. Probing each new connection would not replace the check in the
 * grant scripts, because a proxy can reconnect behind a connection. This class is thread-safe.
 */
final class RedisMonitor {
    private static final System.Logger LOG = System.getLogger(RedisMonitor.class.getPackageName());

    /** How long replication is remembered after its traces are gone; the default of repl-backlog-ttl. */
    private static final long REPLICATION_MEMORY = Duration.ofHours(1).toNanos();

    /** A probe and the guarantees derived from it, published together so that a grant never mixes two probes. */
    record Snapshot(RedisProbe probe, Observed observed) {}

    private final RedisConnector connector;
    private final RedisSettings settings;
    private final String server;
    private final TimeSource time;
    private final Runnable processChanged;
    private final ProbeCache<Snapshot> cache;

    private volatile long replicatedUntil;

    /**
     * Probes the primaries for the first time.
     *
     * @param processChanged runs when a probe finds that the primary has another replication ID; must not block
     */
    RedisMonitor(
            RedisConnector connector, RedisSettings settings, String server, TimeSource time, Runnable processChanged)
            throws BackendException, InterruptedException {
        this.connector = connector;
        this.settings = settings;
        this.server = server;
        this.time = time;
        this.processChanged = processChanged;
        replicatedUntil = time.nanoTime();
        List<RedisProbe> probes = new ArrayList<>();
        for (RedisConnector primary : connector.primaries(deadline())) {
            probes.add(probeFirst(primary));
        }
        probes.stream()
                .flatMap(probe -> evaluate(probe).warnings().stream())
                .distinct()
                .forEach(warning -> LOG.log(System.Logger.Level.WARNING, server + ": " + warning));
        cache = new ProbeCache<>(time, weakest(probes), Snapshot::observed, this::probeAgain);
    }

    private long deadline() {
        return time.nanoTime() + settings.operationTimeout();
    }

    private RedisProbe probeFirst(RedisConnector primary) throws BackendException, InterruptedException {
        try {
            return RedisProbe.first(primary, connector.topology(), server, deadline());
        } catch (BackendException e) {
            if (connector.topology() == RedisTopology.SINGLE
                    || !e.isTransient()
                    || !RedisErrors.errorResponse(e).isEmpty()) {
                throw e;
            }
            throw new BackendException(
                    e.kind(),
                    e.getMessage() + "; " + server + " announced this address for a primary. If the primary is running,"
                            + " make it announce an address that clients can reach (cluster-announce-ip, or"
                            + " replica-announce-ip and the Sentinels' monitor address), or set address-map",
                    e);
        }
    }

    private Snapshot weakest(List<RedisProbe> probes) {
        Snapshot weakest = probes.stream()
                .map(probe -> new Snapshot(probe, evaluate(probe).observed()))
                .min(Comparator.comparingInt(RedisMonitor::claimCount))
                .orElseThrow();
        // A script may be redirected to any member of a Cluster, and its replicas never run one.
        return connector.topology() == RedisTopology.CLUSTER
                ? new Snapshot(weakest.probe().forAnyProcess(), weakest.observed())
                : weakest;
    }

    private static int claimCount(Snapshot snapshot) {
        LockGuarantees claims = snapshot.observed().effective();
        return claims.exclusion().size() + claims.tokenOrder().size();
    }

    /** Starts probing in the background. */
    void start() {
        connector.onConnectionChange(cache::invalidate);
        cache.probePeriodically();
    }

    Snapshot snapshot() {
        return cache.snapshot();
    }

    Observed observed() {
        return cache.observed();
    }

    /**
     * Waits for a probe that replaces one which a script has rejected as stale.
     *
     * @throws BackendException with kind UNAVAILABLE if no probe succeeds before the deadline
     */
    void refresh(Snapshot stale, long deadline) throws BackendException, InterruptedException {
        if (!snapshot().probe().replicationId().equals(stale.probe().replicationId())) {
            return;
        }
        cache.invalidate();
        if (!cache.awaitProbe(deadline)) {
            throw RedisErrors.notSent(
                    server,
                    "the server has restarted or its replication has changed, and it could not be probed in time",
                    null);
        }
    }

    private void probeAgain() throws BackendException, InterruptedException {
        Snapshot previous = snapshot();
        List<RedisProbe> probes = new ArrayList<>();
        for (RedisConnector primary : connector.primaries(deadline())) {
            probes.add(previous.probe().next(primary, deadline()));
        }
        Snapshot next = weakest(probes);
        cache.publish(next);
        if (!next.probe().replicationId().equals(previous.probe().replicationId())) {
            if (hasMoved(previous.probe(), next.probe())) {
                connector.reconnect();
            }
            processChanged.run();
        }
    }

    /** Returns whether the address may lead to a promoted replica, while older connections still reach its primary. */
    private boolean hasMoved(RedisProbe previous, RedisProbe next) {
        return connector.topology() == RedisTopology.SINGLE
                && next.replicationEvidence().isPresent()
                && !Objects.equals(previous.info("run_id"), next.info("run_id"));
    }

    private RedisGuarantees evaluate(RedisProbe probe) {
        if (probe.replicationEvidence().isPresent()) {
            replicatedUntil = time.nanoTime() + REPLICATION_MEMORY;
        }
        return new RedisGuarantees(probe, settings, connector.topology(), !Deadlines.hasPassed(time, replicatedUntil));
    }

    void close() {
        cache.close();
    }
}
