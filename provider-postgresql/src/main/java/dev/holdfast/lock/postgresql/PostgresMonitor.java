package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.ProbeCache;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Probes the server at open, periodically and on demand, and caches the result. {@link PostgresMaintenance} runs
 * between a probe and the publication of its result. This class is thread-safe.
 */
final class PostgresMonitor {
    /** How long another database at the address is refused: one default lease, which clients of the known one may hold. */
    private static final Duration QUARANTINE = PostgresGuarantees.DECLARED.orphanBound();

    /**
     * The result of one probe, published as a whole so that a grant never mixes two probes.
     *
     * @param inUse false while a client with {@code create-table=lazy} has only inspected locks
     * @param grantingProcess the start time of the server process that may grant locks, or 0 for none
     * @param moved whether this client has used another database at the same address
     */
    record Snapshot(
            String schema, boolean inUse, long grantingProcess, PostgresProbe probe, boolean moved, Observed observed) {

        /** Returns whether a server may have lost tokens or could lose them, whatever the client assumes. */
        private boolean mayLoseTokens() {
            return moved
                    || probe.replication().mayHaveCopies()
                    || !probe.unsafeSetting().isEmpty();
        }
    }

    private final JdbcWorkerPool workers;
    private final PostgresSettings settings;
    private final String server;
    private final TimeSource time;
    private final ProbeCache<Snapshot> cache;
    private volatile @Nullable BackendException lastFailure;
    private volatile boolean inUse;
    /** When a probe first found another database, if none has found the known one since. */
    private volatile @Nullable Long otherDatabaseSince;
    /** The sequence's file at the latest probe, or 0. */
    private volatile long sequenceFile;

    /** Probes the server for the first time, and starts probing in the background. */
    PostgresMonitor(JdbcWorkerPool workers, PostgresSettings settings, String server, TimeSource time)
            throws BackendException, InterruptedException {
        this.workers = workers;
        this.settings = settings;
        this.server = server;
        this.time = time;
        inUse = settings.createTable() != PostgresSettings.CreateTable.LAZY;
        cache = new ProbeCache<>(time, probe(null), Snapshot::observed, this::probeAgain);
        cache.probePeriodically();
    }

    Snapshot snapshot() {
        return cache.snapshot();
    }

    Observed observed() {
        return cache.observed();
    }

    /** Starts a new probe without waiting for it. */
    void invalidate() {
        cache.invalidate();
    }

    /** Waits for a new probe, after a request has found that the latest one is outdated or an object is missing. */
    void refresh(long deadline) throws BackendException, InterruptedException {
        inUse = true;
        cache.invalidate();
        if (!cache.awaitProbe(deadline)) {
            BackendException failure = lastFailure;
            throw failure != null && failure.kind() == Kind.REFUSED
                    ? failure
                    : PostgresErrors.notSent(server, "the server has changed, and it could not be probed in time");
        }
    }

    private void probeAgain() throws BackendException, InterruptedException {
        Snapshot last = cache.snapshot();
        try {
            cache.publish(probe(last));
            otherDatabaseSince = null;
            lastFailure = null;
        } catch (BackendException e) {
            lastFailure = e;
            if (PostgresErrors.isUnsuitable(e)) {
                cache.publish(
                        new Snapshot(last.schema(), last.inUse(), 0, last.probe(), last.moved(), last.observed()));
            }
            throw e;
        }
    }

    private Snapshot probe(@Nullable Snapshot previous) throws BackendException, InterruptedException {
        // A probe needs several round trips, and the first one also connects.
        return workers.call(
                session -> maintain(session, previous, read(session, previous)),
                time.nanoTime() + 3 * settings.operationTimeout());
    }

    /** Reads the server's state, and creates missing objects. */
    private Snapshot read(PostgresSession session, @Nullable Snapshot previous) throws SQLException {
        if (previous != null) {
            // A connection that was dropped silently must not delay the grants that wait for this probe.
            session.abortAt(time.nanoTime() + settings.operationTimeout());
        }
        PostgresProbe probe = PostgresProbe.read(session, previous == null ? null : previous.probe());
        session.abortAt(time.nanoTime() + 3 * settings.operationTimeout());
        boolean movedNow = previous != null && acceptsOtherDatabase(session, previous.probe(), probe);
        boolean moved = movedNow || (previous != null && previous.moved());
        boolean install = inUse;
        String used = previous != null && previous.inUse() && !movedNow ? previous.schema() : null;
        String schema = PostgresSchema.prepare(session, settings, used, install);
        // Later probes do not wait for a blocked creation, because renewals may need their connection.
        long retryUntil = time.nanoTime() + (used == null ? settings.operationTimeout() : 0);
        String sharedObstacle = SharedFunctionSetup.prepare(
                session, schema, settings, install && !probe.readOnly(), () -> !Deadlines.hasPassed(time, retryUntil));
        Observed observed = PostgresGuarantees.evaluate(probe, moved, schema, sharedObstacle, settings);
        return new Snapshot(
                schema, install, install && !probe.readOnly() ? probe.startedAt() : 0, probe, moved, observed);
    }

    /**
     * Returns whether the client moves to another database, or throws while it refuses that database. An address can lead
     * elsewhere by accident for a while, but also for good, as it does after a major upgrade.
     */
    private boolean acceptsOtherDatabase(PostgresSession session, PostgresProbe known, PostgresProbe found)
            throws SQLException {
        if (!found.database().differsFrom(known.database())) {
            return false;
        }
        long since = Objects.requireNonNullElse(otherDatabaseSince, time.nanoTime());
        otherDatabaseSince = since;
        String change =
                "the address leads to another database, " + found.database() + ", instead of " + known.database();
        if (!Deadlines.hasPassed(time, since + QUARANTINE.toNanos())) {
            session.abort();
            throw PostgresErrors.temporary(
                    change + "; correct the address, or wait " + QUARANTINE.toSeconds() + " s if the move is intended",
                    null);
        }
        PostgresErrors.LOG.log(
                System.Logger.Level.WARNING,
                "PostgreSQL at " + server + ": " + change + "; using it from now on. Locks that it lacks are lost");
        return true;
    }

    /** Runs the maintenance that a snapshot needs before it is published, and returns that snapshot. */
    private Snapshot maintain(PostgresSession session, @Nullable Snapshot previous, Snapshot next) throws SQLException {
        if (next.grantingProcess() == 0) {
            return next;
        }
        if (settings.clockTokens()) {
            keepTokensRising(session, previous, next);
        }
        // The first probe cleans up too, because a short-lived client makes no other.
        PostgresMaintenance.deleteExpiredRows(session, next.schema());
        return next;
    }

    /** Fewer than a million tokens are drawn per second, so the time exceeds any tokens that the server has lost. */
    private void keepTokensRising(PostgresSession session, @Nullable Snapshot previous, Snapshot next)
            throws SQLException {
        boolean sameProcess = previous != null
                && previous.grantingProcess() == next.grantingProcess()
                && !previous.probe().database().differsFrom(next.probe().database());
        boolean raised = sameProcess && previous != null && previous.mayLoseTokens();
        long file = PostgresMaintenance.sequenceFile(session, next.schema());
        if (next.mayLoseTokens() && !(raised && file == sequenceFile)) {
            PostgresMaintenance.raiseTokensToClock(session, next.schema());
        } else if (!sameProcess || file != sequenceFile) {
            PostgresMaintenance.startTokensAtClock(session, next.schema());
        }
        sequenceFile = file;
    }

    void close() {
        cache.close();
    }
}
