package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.mysql.internal.lease.BatchStatements.Extension;
import dev.holdfast.lock.mysql.internal.lease.BatchStatements.Free;
import dev.holdfast.lock.mysql.internal.lease.BatchStatements.Take;
import dev.holdfast.lock.mysql.internal.lease.LeaseServer.Request;
import dev.holdfast.lock.mysql.internal.server.ConnectionSource;
import dev.holdfast.lock.mysql.internal.server.LeaseSettings;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.TokenCounter;
import dev.holdfast.lock.spi.support.Backends;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.PollingBackend;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Collectors;

/** One client's leases in the table. The engine does the waiting, the retrying and the scheduling of renewals. */
public final class LeaseBackend extends PollingBackend implements Inspection, RenewTogether, TokenCounter {
    /** Acquires and releases together leave this many connections to the renewals. */
    private static final int RENEWAL_CONNECTIONS = 2;

    /** The server needs up to this long to report a locked table, however short the operation timeout is. */
    private static final long TABLE_WAIT = Duration.ofSeconds(2).toNanos();

    private static final long MAX_FLOOR = 1L << 62;
    private static final int LOCK_WAIT_TIMEOUT = 1205;
    private static final String ROW_LOCKED = "Another transaction has locked the lock's row in holdfast_lease";

    private interface Attempt<T> {
        T run() throws BackendException, InterruptedException;
    }

    private final LeaseServer server;
    private final LeaseSettings settings;
    private final TimeSource time;
    private final boolean onSharedPool;
    private final LeaseTable table;
    private final Sweeper sweeper;
    private final BatchStatements batches;
    private final RequestBatcher<Take, OptionalLong> acquires;
    private final RequestBatcher<Free, Boolean> releases;
    private final RequestBatcher<Free, Boolean> cleanups;
    private volatile boolean prepared;

    private LeaseBackend(LeaseServer server, LeaseSettings settings, boolean onSharedPool, TimeSource time) {
        super(time, settings.pollInterval(), threads(settings));
        this.server = server;
        this.settings = settings;
        this.onSharedPool = onSharedPool;
        this.time = time;
        this.table = new LeaseTable(settings.namespace(), settings.clockTokens());
        this.sweeper = new Sweeper(time, this::deleteIdleRows);
        this.batches = new BatchStatements(table, settings.clockTokens());
        this.acquires = new RequestBatcher<>(this, time, acquireQueue(), threads(settings), this::takeAll);
        this.releases = new RequestBatcher<>(this, time, releaseQueue(), threads(settings), this::freeAll);
        this.cleanups = new RequestBatcher<>(this, time, acquireQueue(), threads(settings), this::cleanUpAll);
    }

    private static int threads(LeaseSettings settings) {
        return (settings.connections() - RENEWAL_CONNECTIONS) / 2;
    }

    /** Probes the server and prepares the tables. Closes the source on failure. */
    public static LeaseBackend open(ConnectionSource source, MySqlSettings settings, TimeSource time)
            throws BackendException {
        LeaseSettings table = settings.leaseTable().orElseThrow();
        LeaseServer server = new LeaseServer(source, settings, table.connections(), time);
        return Backends.open("MySQL", server::close, () -> {
            LeaseBackend backend = new LeaseBackend(server, table, source.isBorrowed(), time);
            try {
                backend.connect();
            } catch (BackendException e) {
                if (e.getCause() instanceof LockConfigurationException unsuitable) {
                    throw unsuitable;
                }
                throw e;
            }
            return backend;
        });
    }

    private void connect() throws BackendException, InterruptedException {
        long connectTimeout = 2 * settings.operationTimeout();
        send(time.nanoTime() + connectTimeout, timeout -> {
            server.connect(deadline(timeout));
            return true;
        });
        if (settings.lazy()) {
            return;
        }
        try {
            send(
                    time.nanoTime() + connectTimeout + TABLE_WAIT,
                    timeout -> runIdempotent("the check of the lease table", timeout, withTables(statement -> true)));
            sweeper.sweepAtOpen();
        } catch (BackendException e) {
            // An application must be able to start during a backup. Its first acquire then checks the tables.
            if (!(e.getCause() instanceof SQLException cause && cause.getErrorCode() == LOCK_WAIT_TIMEOUT)) {
                throw e;
            }
        }
    }

    /** Prepares the tables before their first use. */
    private <T> Request<T> withTables(Request<T> request) {
        return statement -> {
            if (!prepared) {
                LeaseSchema.prepare(statement, settings.mayCreate());
                prepared = true;
            }
            return request.run(statement);
        };
    }

    @Override
    protected OptionalLong sendTake(String name, String owner, Duration lease, long deadline)
            throws BackendException, InterruptedException {
        Attempt<OptionalLong> alone = () -> super.sendTake(name, owner, lease, deadline);
        Optional<OptionalLong> result;
        try {
            result = acquires.call(new Take(name, owner, lease), deadline);
        } catch (BackendException e) {
            // A conflict may concern another name of the batch.
            if (e.getCause() instanceof SQLException cause && MySqlErrors.isConflict(cause)) {
                return repeat(e, deadline, alone);
            }
            throw e;
        }
        return result.isPresent() ? result.get() : alone.run();
    }

    private Map<Take, OptionalLong> takeAll(List<Take> takes, Duration timeout)
            throws BackendException, InterruptedException {
        if (takes.size() == 1) {
            Take only = takes.get(0);
            return Map.of(only, take(only.name(), only.owner(), only.lease(), timeout));
        }
        long deadline = deadline(timeout);
        Map<Take, Long> proposals =
                server.run("an acquire", deadline, withTables(statement -> batches.proposeTokens(statement, takes)));
        sweeper.sweepIfDue();
        return proposals.isEmpty()
                ? Map.of()
                : server.run("an acquire", deadline, statement -> batches.takeAll(statement, proposals));
    }

    @Override
    protected OptionalLong take(String name, String owner, Duration lease, Duration timeout)
            throws BackendException, InterruptedException {
        OptionalLong token = server.run(
                "an acquire", deadline(timeout), withTables(statement -> table.take(statement, name, owner, lease)));
        sweeper.sweepIfDue();
        return token;
    }

    /** Waits for no locked row, because the results of the other leases would wait too (rule N6). */
    @Override
    public List<HoldState> renew(List<Renewal> renewals, long deadline) throws BackendException, InterruptedException {
        if (renewals.size() == 1) {
            return List.of(renewals.get(0).hold().renew(renewals.get(0).lease(), deadline));
        }
        List<Extension> leases = renewals.stream()
                .map(each -> new Extension(grantOf(each.hold()), each.lease()))
                .toList();
        Map<Extension, HoldState> states = new HashMap<>();
        BackendException cause = null;
        try {
            for (int from = 0; from < leases.size(); from += BatchStatements.MAX_SIZE) {
                List<Extension> part = leases.subList(from, Math.min(from + BatchStatements.MAX_SIZE, leases.size()));
                HoldState held = new HoldState.Held(time.nanoTime()); // before the request (rule P2)
                sendRenewal(deadline, statement -> batches.extend(statement, part))
                        .forEach(each -> states.put(each, held));
            }
            List<Extension> leftOut =
                    leases.stream().filter(each -> !states.containsKey(each)).toList();
            if (!leftOut.isEmpty()) {
                for (Extension each : sendRenewal(deadline, statement -> batches.findUnblocked(statement, leftOut))) {
                    states.put(each, renewals.get(leases.indexOf(each)).hold().renew(each.lease(), deadline));
                }
            }
        } catch (BackendException e) {
            cause = e;
        }
        HoldState unknown = new HoldState.Unknown(
                cause != null ? cause : new BackendException(BackendException.Kind.UNAVAILABLE, ROW_LOCKED, null));
        return leases.stream().map(each -> states.getOrDefault(each, unknown)).toList();
    }

    private <T> T sendRenewal(long deadline, Request<T> request) throws BackendException, InterruptedException {
        return sendNow(deadline, timeout -> runIdempotent("a renewal", timeout, request));
    }

    @Override
    protected boolean extend(Grant grant, Duration lease, Duration timeout)
            throws BackendException, InterruptedException {
        return runIdempotent("a renewal", timeout, statement -> table.extend(statement, grant, lease));
    }

    @Override
    protected boolean owns(Grant grant, Duration timeout) throws BackendException, InterruptedException {
        return runIdempotent("a lease check", timeout, statement -> table.owns(statement, grant));
    }

    @Override
    protected boolean sendFree(String name, String owner, long deadline) throws BackendException, InterruptedException {
        Optional<Boolean> result = releases.call(new Free(name, owner), deadline);
        return result.isPresent() ? result.get() : super.sendFree(name, owner, deadline);
    }

    /** One batch can leave many outcomes unknown, so their cleanups must share requests too (rule X7). */
    @Override
    protected void sendCleanup(String name, String owner, long deadline) throws BackendException, InterruptedException {
        if (cleanups.call(new Free(name, owner), deadline).isEmpty()) {
            super.sendCleanup(name, owner, deadline);
        }
    }

    /** Leaves out no cleanup, because most find nothing to free. The engine repeats them, also those of a locked row. */
    private Map<Free, Boolean> cleanUpAll(List<Free> locks, Duration timeout)
            throws BackendException, InterruptedException {
        Map<Free, Boolean> results = new HashMap<>(freeAll(locks, timeout));
        locks.forEach(lock -> results.putIfAbsent(lock, false));
        return results;
    }

    private Map<Free, Boolean> freeAll(List<Free> locks, Duration timeout)
            throws BackendException, InterruptedException {
        if (locks.size() == 1) {
            Free only = locks.get(0);
            return Map.of(only, free(only.name(), only.owner(), timeout));
        }
        List<Free> freed = server.run("a release", deadline(timeout), statement -> batches.free(statement, locks));
        return freed.stream().collect(Collectors.toMap(lock -> lock, lock -> true));
    }

    @Override
    protected boolean free(String name, String owner, Duration timeout) throws BackendException, InterruptedException {
        return server.run("a release", deadline(timeout), statement -> table.free(statement, name, owner));
    }

    @Override
    protected boolean expireAfter(Grant grant, Duration remaining, Duration timeout)
            throws BackendException, InterruptedException {
        runIdempotent("a deferred release", timeout, statement -> table.expireAfter(statement, grant, remaining));
        return true;
    }

    @Override
    public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        // A client that only inspects needs no privilege to write, and is not blocked by a backup.
        return sendIdempotent("an inspection", deadline, statement -> table.inspect(statement, name, prepared));
    }

    @Override
    public Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
        return Optional.of(sendIdempotent("a listing", deadline, table::heldLocks));
    }

    @Override
    public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
        return send(deadline, timeout -> free(name, holder, timeout));
    }

    /** The namespaces of one schema share the floor, so this method affects them all. */
    @Override
    public void raiseTokensAbove(long floor, long deadline) throws BackendException, InterruptedException {
        if (floor > MAX_FLOOR) {
            throw new IllegalArgumentException(
                    "Cannot raise tokens above " + floor + ": the limit on MySQL is " + MAX_FLOOR);
        }
        sendIdempotent(
                "a raise of the tokens", deadline, withTables(statement -> LeaseTable.raiseFloor(statement, floor)));
    }

    private int deleteIdleRows() throws BackendException, InterruptedException {
        long deadline = time.nanoTime() + settings.operationTimeout() + TABLE_WAIT;
        return sendIdempotent("a sweep", deadline, statement -> LeaseTable.deleteIdle(statement, Sweeper.BATCH_SIZE));
    }

    private <T> T sendIdempotent(String operation, long deadline, Request<T> request)
            throws BackendException, InterruptedException {
        return send(deadline, timeout -> runIdempotent(operation, timeout, request));
    }

    /** Repeats a request whose connection had ended, as the superclass does for acquires and releases. */
    private <T> T runIdempotent(String operation, Duration timeout, Request<T> request)
            throws BackendException, InterruptedException {
        long deadline = deadline(timeout);
        try {
            return server.run(operation, deadline, request);
        } catch (BackendException first) {
            if (first.getCause() == null || !shouldResend(first.getCause())) {
                throw first;
            }
            return repeat(first, deadline, () -> server.run(operation, deadline, request));
        }
    }

    /** Makes a second attempt, whose failure must not hide that the first one may have run (rule P4). */
    private <T> T repeat(BackendException first, long deadline, Attempt<T> attempt)
            throws BackendException, InterruptedException {
        if (Deadlines.hasPassed(time, deadline)) {
            throw first;
        }
        try {
            return attempt.run();
        } catch (BackendException second) {
            throw second.kind() == BackendException.Kind.UNCLEAR ? second : first;
        }
    }

    private long deadline(Duration timeout) {
        return time.nanoTime() + timeout.toNanos();
    }

    @Override
    protected boolean shouldResend(Throwable failure) {
        return server.needsNewConnection(failure);
    }

    @Override
    protected BackendException translate(Throwable failure) {
        if (failure instanceof LeaseTable.MissingKeyException) {
            return new BackendException(BackendException.Kind.UNCLEAR, String.valueOf(failure.getMessage()), failure);
        }
        return failure instanceof LockConfigurationException
                ? new BackendException(BackendException.Kind.REFUSED, String.valueOf(failure.getMessage()), failure)
                : super.translate(failure);
    }

    @Override
    protected String explainTimeout() {
        return server.explainTimeout();
    }

    @Override
    public boolean shortensLeases() {
        return true;
    }

    @Override
    public boolean renewsOnSharedPool() {
        return onSharedPool;
    }

    @Override
    public Observed observed() {
        return server.observed();
    }

    @Override
    public boolean tokenCounterPerName() {
        return true;
    }

    @Override
    public void close() {
        server.close();
    }
}
