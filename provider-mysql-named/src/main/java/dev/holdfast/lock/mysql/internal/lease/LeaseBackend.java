package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.mysql.internal.lease.LeaseServer.Request;
import dev.holdfast.lock.mysql.internal.server.ConnectionSource;
import dev.holdfast.lock.mysql.internal.server.LeaseSettings;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.TokenCounter;
import dev.holdfast.lock.spi.support.Backends;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.PollingBackend;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** One client's leases in the table. The engine does the waiting, the retrying and the scheduling of renewals. */
public final class LeaseBackend extends PollingBackend implements Inspection, TokenCounter {
    /** Acquires and releases together leave this many connections to the renewals. */
    private static final int RENEWAL_CONNECTIONS = 2;

    /** The server needs up to this long to report a locked table, however short the operation timeout is. */
    private static final long TABLE_WAIT = Duration.ofSeconds(2).toNanos();

    private static final long MAX_FLOOR = 1L << 62;
    private static final int LOCK_WAIT_TIMEOUT = 1205;

    private final LeaseServer server;
    private final LeaseSettings settings;
    private final TimeSource time;
    private final boolean onSharedPool;
    private final LeaseTable table;
    private final Sweeper sweeper;
    private volatile boolean prepared;

    private LeaseBackend(LeaseServer server, LeaseSettings settings, boolean onSharedPool, TimeSource time) {
        super(time, settings.pollInterval(), (settings.connections() - RENEWAL_CONNECTIONS) / 2);
        this.server = server;
        this.settings = settings;
        this.onSharedPool = onSharedPool;
        this.time = time;
        this.table = new LeaseTable(settings.namespace(), settings.clockTokens());
        this.sweeper = new Sweeper(time, this::deleteIdleRows);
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
    protected OptionalLong take(String name, String owner, Duration lease, Duration timeout)
            throws BackendException, InterruptedException {
        OptionalLong token = server.run(
                "an acquire", deadline(timeout), withTables(statement -> table.take(statement, name, owner, lease)));
        sweeper.sweepIfDue();
        return token;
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
            if (first.getCause() == null || !shouldResend(first.getCause()) || Deadlines.hasPassed(time, deadline)) {
                throw first;
            }
            try {
                return server.run(operation, deadline, request);
            } catch (BackendException second) {
                throw second.kind() == BackendException.Kind.UNCLEAR ? second : first;
            }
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
