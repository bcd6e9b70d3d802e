package dev.holdfast.lock.mysql;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import dev.holdfast.lock.spi.support.ProbeCache;
import java.sql.SQLException;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the guarantees current, and lets a session grant locks only if its own server process has been probed.
 *
 * <p>The marker lock of the last probed session serves as a <em>witness</em>. Named locks exist in one server process
 * only, so a new session that sees the witness is on the probed process. Any other new session runs a probe itself. If
 * that probe finds another {@code server_uuid}, the client moves to that server and fails its older sessions.
 *
 * <p>{@code server_uuid} cannot identify a process, because it survives a restart. Probing in every new session would
 * add five round trips to many contended acquires.
 *
 * <p>This class is thread-safe.
 */
final class ServerMonitor {
    /**
     * Identifies the probed server process.
     *
     * @param marker the marker lock of the session that ran the probe
     * @param serverUuid the {@code server_uuid} that the probe read
     */
    record Witness(String marker, String serverUuid) {}

    private record State(long sequence, Witness witness, String schema, List<String> problems, Observed observed) {}

    private record Sessions(SessionPool pool, StatementRunner runner) {}

    private static final State NOT_PROBED = new State(
            0,
            new Witness(MySqlNames.marker(new UUID(0, 0)), ""),
            "",
            List.of(),
            new Observed(MySqlGuarantees.DECLARED, List.of()));

    private final MySqlSettings settings;
    private final TimeSource time;
    private final ProbeCache<State> cache;
    private final AtomicLong probesStarted = new AtomicLong();
    private volatile @Nullable Sessions sessions;

    // Orders publications to the cache, and guards the fields below.
    private final Mutex mutex = new Mutex();
    private final Set<String> serversSeen = new HashSet<>();
    private boolean returnedToEarlierServer;
    private boolean replicaSeen;

    ServerMonitor(MySqlSettings settings, TimeSource time) {
        this.settings = settings;
        this.time = time;
        this.cache = new ProbeCache<>(time, NOT_PROBED, State::observed, this::probeInBackground);
    }

    /** Completes the wiring. The pool needs this monitor to open sessions, so it cannot be a constructor argument. */
    void attach(SessionPool pool, StatementRunner runner) {
        sessions = new Sessions(pool, runner);
    }

    /**
     * Opens the first session and returns its schema.
     *
     * @throws LockConfigurationException if the server must not be used for locks
     */
    String connect(long deadline) throws BackendException, InterruptedException {
        SessionPool pool = Objects.requireNonNull(sessions).pool();
        pool.checkIn(pool.checkOutShared(StatementRunner.DEFAULT_LEASE, false, deadline));
        State first = cache.snapshot();
        if (!first.problems().isEmpty()) {
            throw new LockConfigurationException("Cannot use " + settings.server() + " for locks", first.problems());
        }
        cache.setBaseline(first.observed());
        cache.probePeriodically();
        return first.schema();
    }

    Witness witness() {
        return cache.snapshot().witness();
    }

    Observed observed() {
        return cache.observed();
    }

    /** Returns whether the server can be trusted never to lose a token. */
    boolean tokensAreDurable() {
        return cache.snapshot().observed().effective().fencing() == Fencing.DURABLE;
    }

    /** Throws unless the session's server may grant locks. Sends no statement if the latest probe already says so. */
    void requireUsable(MySqlSession session) throws SQLException {
        State latest = cache.snapshot();
        if (latest.problems().isEmpty() && latest.witness().serverUuid().equals(session.serverUuid())) {
            return;
        }
        List<String> problems = probe(session);
        if (!problems.isEmpty()) {
            throw MySqlErrors.notPrimary(String.join("; ", problems));
        }
    }

    /** Probes the session's server, publishes the result, and returns the reasons not to lock on that server. */
    List<String> probe(MySqlSession session) throws SQLException {
        long sequence = probesStarted.incrementAndGet();
        MySqlProbe probe = MySqlProbe.read(session);
        List<String> problems = MySqlGuarantees.problems(probe, settings);
        String uuid = probe.serverUuid();
        boolean moved;
        mutex.lock();
        try {
            State previous = cache.snapshot();
            moved = previous.sequence() > 0 && !previous.witness().serverUuid().equals(uuid);
            if (moved && !session.serverUuid().isEmpty()) {
                throw MySqlErrors.serverReplaced();
            }
            if (moved && !problems.isEmpty()) {
                // A stray connection to a replica must not cost the leases on the primary.
                return problems;
            }
            session.setServerUuid(uuid);
            returnedToEarlierServer |= !serversSeen.add(uuid) && moved;
            replicaSeen |= probe.replication().replicas() > 0;
            // A slow probe of a process that has since died must not replace the probe of its successor.
            if (moved || sequence > previous.sequence()) {
                var history = new MySqlGuarantees.History(replicaSeen, serversSeen.size() > 1, returnedToEarlierServer);
                Observed observed = MySqlGuarantees.evaluate(probe, history, settings);
                cache.publish(
                        new State(sequence, new Witness(session.marker(), uuid), probe.schema(), problems, observed));
            }
        } finally {
            mutex.unlock();
        }
        if (moved) {
            Objects.requireNonNull(sessions)
                    .pool()
                    .failAll(
                            other -> !other.serverUuid().equals(witness().serverUuid()),
                            MySqlErrors.requestFailed(settings.server(), "a probe", MySqlErrors.serverReplaced()));
        }
        if (probe.isReadOnly()) {
            // Another server may be granting the same locks by now.
            Objects.requireNonNull(sessions)
                    .pool()
                    .failAll(
                            other -> other.holds() > 0,
                            MySqlErrors.requestFailed(settings.server(), "a probe", MySqlErrors.readOnly()));
        }
        return problems;
    }

    /** Requests a probe in the background, for example after a session has failed. */
    void probeSoon() {
        cache.invalidate();
    }

    private void probeInBackground() throws BackendException, InterruptedException {
        Sessions through = Objects.requireNonNull(sessions);
        if (!probeAnySession(through.runner()).isEmpty()) {
            // The address may lead to a new primary by now, which only a new connection reaches.
            through.pool().discardIdle(MySqlErrors.unavailable(settings.server(), "it is not the primary", null));
            probeAnySession(through.runner());
        }
    }

    private List<String> probeAnySession(StatementRunner runner) throws BackendException, InterruptedException {
        long deadline = time.nanoTime() + settings.connectTimeout();
        return runner.runInAnySession("a probe", StatementRunner.DEFAULT_LEASE, deadline, this::probe);
    }

    void close() {
        cache.close();
    }
}
