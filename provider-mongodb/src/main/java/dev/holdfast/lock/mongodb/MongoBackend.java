package dev.holdfast.lock.mongodb;

import com.mongodb.MongoClientSettings;
import com.mongodb.ReadConcern;
import com.mongodb.ReadPreference;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoDatabase;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.TokenCounter;
import dev.holdfast.lock.spi.support.Backends;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.PollingBackend;
import dev.holdfast.lock.spi.support.ProbeCache;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/** One client's locks in MongoDB. The engine does the waiting, the retrying and the scheduling of renewals. */
final class MongoBackend extends PollingBackend implements Inspection, TokenCounter {
    /** A majority write can take hundreds of milliseconds, and the first one also creates the collection. */
    private static final long MIN_LEASE_MILLIS = 1000;
    /** Leaves more tokens than a lock can ever use. */
    private static final long MAX_FLOOR = 1L << 62;
    /** With MongoDB's defaults, majority writes resume within this time after a primary has begun to hang. */
    private static final Duration FAILOVER = Duration.ofSeconds(25);

    private static final Duration MIN_RENEWAL_INTERVAL = Duration.ofSeconds(5);
    /** Applies to each request of a sweep, which may scan the whole namespace. */
    private static final Duration SWEEP_TIMEOUT = Duration.ofMinutes(1);

    private final MongoClient client;
    private final Runnable disconnect;
    private final MongoSettings settings;
    private final TimeSource time;
    private final MongoDatabase database;
    private final LockCollection locks;
    private final ProbeCache<MongoProbe> probes;
    private final Sweeper sweeper;

    private MongoBackend(MongoClient client, Runnable disconnect, MongoSettings settings, TimeSource time)
            throws BackendException, InterruptedException {
        super(time, settings.pollInterval(), settings.connections());
        this.client = client;
        this.disconnect = disconnect;
        this.settings = settings;
        this.time = time;
        this.database = client.getDatabase(settings.database())
                .withCodecRegistry(MongoClientSettings.getDefaultCodecRegistry())
                .withReadPreference(ReadPreference.primary())
                .withReadConcern(ReadConcern.LOCAL);
        this.probes = new ProbeCache<>(time, probe(), MongoGuarantees::evaluate, this::probeAgain);
        this.locks = new LockCollection(settings.namespace(), new DurableWrites(client, probes));
        this.sweeper = new Sweeper(locks, database(SWEEP_TIMEOUT), this::translate, time, Sweeper.INTERVAL);
    }

    /**
     * Probes the servers and returns the backend.
     *
     * @param disconnect runs when the backend is closed, or if opening fails
     */
    static MongoBackend open(MongoClient client, Runnable disconnect, MongoSettings settings, TimeSource time)
            throws BackendException {
        return Backends.open("MongoDB", disconnect, () -> {
            MongoBackend backend = new MongoBackend(client, disconnect, settings, time);
            backend.probes.snapshot().requireUsable();
            // No probe follows a reconnect, because DurableWrites checks which kind of server confirmed each write.
            backend.probes.probePeriodically();
            return backend;
        });
    }

    private MongoProbe probe() throws BackendException, InterruptedException {
        long deadline = time.nanoTime() + settings.operationTimeout().toNanos();
        try {
            return sendNow(deadline, timeout -> MongoProbe.read(database(timeout), client.getClusterDescription()));
        } catch (BackendException e) {
            throw MongoErrors.untrustedCertificate(client.getClusterDescription())
                    .orElse(e);
        }
    }

    private void probeAgain() throws BackendException, InterruptedException {
        probes.publish(probe());
    }

    @Override
    public boolean shortensLeases() {
        return true;
    }

    @Override
    public Observed observed() {
        return probes.observed();
    }

    @Override
    public boolean tokenCounterPerName() {
        return true;
    }

    @Override
    public Duration effectiveLease(Duration requested, boolean renewed) {
        return Duration.ofMillis(Math.max(MIN_LEASE_MILLIS, Deadlines.ceilMillis(requested)));
    }

    @Override
    public Duration renewalInterval(Duration lease) {
        return Collections.max(List.of(MIN_RENEWAL_INTERVAL, lease.minus(FAILOVER)));
    }

    @Override
    protected OptionalLong take(String name, String owner, Duration lease, Duration timeout) throws BackendException {
        probes.snapshot().requireUsable();
        sweeper.sweepIfDue();
        return locks.acquire(database(timeout), name, owner, lease);
    }

    @Override
    protected boolean extend(Grant grant, Duration lease, Duration timeout) {
        return locks.renew(database(timeout), grant, lease);
    }

    @Override
    protected boolean owns(Grant grant, Duration timeout) {
        // A primary that is cut off answers any weaker read. Servers without replication reject a linearizable one.
        ReadConcern concern = switch (probes.snapshot().deployment()) {
            case REPLICA_SET, SHARDED -> ReadConcern.LINEARIZABLE;
            case STANDALONE, UNKNOWN -> ReadConcern.LOCAL;
        };
        return locks.isHeld(database(timeout), grant, concern);
    }

    @Override
    protected boolean free(String name, String owner, Duration timeout) {
        return locks.release(database(timeout), name, owner);
    }

    @Override
    protected boolean expireAfter(Grant grant, Duration remaining, Duration timeout) {
        locks.expireAfter(database(timeout), grant, remaining);
        return true;
    }

    /** Allows at least the operation timeout, because the driver closes a connection whose request has timed out. */
    private MongoDatabase database(Duration timeout) {
        return database.withTimeout(
                Math.max(settings.operationTimeout().toMillis(), timeout.toMillis()), TimeUnit.MILLISECONDS);
    }

    @Override
    protected BackendException translate(Throwable failure) {
        return MongoErrors.translate(failure, client.getClusterDescription());
    }

    @Override
    protected String explainTimeout() {
        return MongoErrors.explainTimeout(client.getClusterDescription());
    }

    @Override
    protected boolean shouldResend(Throwable failure) {
        return MongoErrors.needsAnotherConnection(failure);
    }

    @Override
    public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        return send(deadline, timeout -> locks.inspect(database(timeout), name));
    }

    @Override
    public Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
        return Optional.of(send(deadline, timeout -> locks.heldLocks(database(timeout))));
    }

    @Override
    public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
        return send(deadline, timeout -> locks.release(database(timeout), name, holder));
    }

    @Override
    public void raiseTokensAbove(long floor, long deadline) throws BackendException, InterruptedException {
        if (floor > MAX_FLOOR) {
            throw new IllegalArgumentException("MongoDB's tokens can be raised to at most " + MAX_FLOOR);
        }
        send(deadline, timeout -> {
            locks.raiseFloor(database(timeout), floor);
            return true;
        });
    }

    @Override
    public void close() {
        sweeper.close();
        probes.close();
        disconnect.run();
    }
}
