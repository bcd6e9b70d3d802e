package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlGuarantees;
import dev.holdfast.lock.mysql.internal.server.MySqlProbe;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.mysql.internal.server.ReplicationPairWarning;
import dev.holdfast.lock.mysql.internal.server.ServerHistory;
import dev.holdfast.lock.mysql.internal.server.SessionSchema;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import dev.holdfast.lock.spi.support.ProbeCache;
import java.sql.SQLException;
import java.util.List;
import java.util.function.Function;

/** Keeps the lease table's guarantees current, and admits only sessions on a suitable server. Thread-safe. */
final class LeaseMonitor {
    private final MySqlSettings settings;
    private final ProbeCache<Observed> cache;
    private final Runnable onServerChange;
    private final SessionSchema schema = new SessionSchema();
    private final ReplicationPairWarning replicationPair = new ReplicationPairWarning();

    // Guards the history, and orders publications to the cache.
    private final Mutex mutex = new Mutex();
    private final ServerHistory history = new ServerHistory();

    /** The server of the latest successful probe; empty before the first. */
    private volatile String server = "";

    private volatile boolean outdated;

    LeaseMonitor(MySqlSettings settings, TimeSource time, ProbeCache.Probe probe, Runnable onServerChange) {
        this.settings = settings;
        this.onServerChange = onServerChange;
        this.cache = new ProbeCache<>(
                time, new Observed(MySqlGuarantees.LEASE_TABLE, List.of()), Function.identity(), probe);
    }

    /** Starts the periodic probes, after the first session was admitted. */
    void start() {
        cache.setBaseline(cache.snapshot());
        cache.probePeriodically();
    }

    /** Throws unless a new session may be used for leases. */
    void admit(LeaseSession session) throws SQLException {
        schema.requireSame(session);
        // The remedies of the other checks are wrong for a client that belongs to named locks.
        if (server.isEmpty() && !settings.statesMode() && !session.schema().isEmpty()) {
            LeaseSchema.requireNoNamedLocks(session.statement());
        }
        session.requireRowLog();
        if (outdated || !session.server().equals(server)) {
            probe(session);
            outdated = false;
        }
    }

    /** Reports a failed session, after which the server may have restarted with other settings. */
    void probeNextSession() {
        outdated = true;
    }

    /** Publishes and returns the server's guarantees. An unsuitable server grants nothing, so it lowers no claim. */
    Observed probe(LeaseSession session) throws SQLException {
        MySqlProbe probe = MySqlProbe.read(session, settings);
        replicationPair.check(probe, settings);
        List<String> problems = MySqlGuarantees.problems(probe, settings);
        if (!problems.isEmpty()) {
            if (server.isEmpty()) {
                throw new LockConfigurationException("Cannot use " + settings.server() + " for locks", problems);
            }
            throw MySqlErrors.notPrimary(String.join("; ", problems));
        }
        boolean moved = mutex.get(() -> {
            boolean another = !server.equals(session.server());
            cache.publish(MySqlGuarantees.assess(probe, history.add(session.server(), another, probe), settings)
                    .observed());
            server = session.server();
            return another;
        });
        if (moved) {
            onServerChange.run();
        }
        return cache.snapshot();
    }

    Observed observed() {
        return cache.observed();
    }

    void close() {
        cache.close();
    }
}
