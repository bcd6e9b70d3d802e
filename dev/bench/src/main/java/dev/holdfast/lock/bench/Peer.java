package dev.holdfast.lock.bench;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.springframework.integration.jdbc.lock.DefaultLockRepository;
import org.springframework.integration.jdbc.lock.JdbcLockRegistry;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;

/**
 * A lock library under measurement, or one configuration of it.
 *
 * @param name the label in tables and charts
 * @param options the URI options of a Holdfast configuration
 */
record Peer(String name, Map<String, String> options, Opener opener) {
    /** The lease or session timeout for all peers. */
    static final Duration LEASE = Duration.ofSeconds(10);

    /** The retry delay for libraries that cannot wait; Spring Integration JDBC has the same default. */
    private static final int RETRY_MILLIS = 100;

    Peer(String name, Opener opener) {
        this(name, Map.of(), opener);
    }

    /** Opens a client that shares nothing with other clients, as if it ran in another process. */
    interface Opener {
        Client open(LockOptions servers) throws Exception;
    }

    /** Acquires locks by name; thread-safe. */
    interface Locker {
        /** Waits for the lock. The acquiring thread closes the result to release it. */
        AutoCloseable lock(String name) throws Exception;
    }

    /**
     * An open client.
     *
     * @param semaphore the locker for {@link Workload#PERMITS}
     * @param reader the locker for the reads of {@link Workload#READS}
     * @param group the locker for {@link Workload#GROUP}, which locks the {@link #members} of a name
     */
    record Client(Locker locker, Locker semaphore, Locker reader, Locker group, AutoCloseable resources) {
        /** Creates the client of a peer that has one kind of lock. */
        Client(Locker locker, AutoCloseable resources) {
            this(locker, locker, locker, locker, resources);
        }

        static Client readWrite(Locker reader, Locker writer, AutoCloseable resources) {
            return new Client(writer, writer, reader, writer, resources);
        }

        AutoCloseable lock(String name) throws Exception {
            return locker.lock(name);
        }

        void close() throws Exception {
            resources.close();
        }
    }

    /** Returns Holdfast with the given URI options. */
    static Peer holdfast(String name, Map<String, String> options) {
        return new Peer(name, options, servers -> {
            LockOptions.Builder builder = withHosts(servers, servers.hosts(0));
            options.forEach(builder::option);
            LockClient locks = LockProviders.open(builder.build());
            return new Client(
                    lock -> locks.acquire(request(lock)),
                    lock -> locks.acquire(request(lock).permits(Workload.PERMITS.permits())),
                    lock -> locks.acquire(request(lock).shared()),
                    group -> locks.acquireAll(members(group).map(Peer::request).toList()),
                    locks);
        });
    }

    /** Returns the lock names of a group. */
    static Stream<String> members(String group) {
        return IntStream.range(0, Workload.GROUP_SIZE).mapToObj(i -> group + "-" + i);
    }

    static LockRequest request(String name) {
        return LockRequest.of(name).lease(LEASE).waitUpTo(Duration.ofMinutes(1));
    }

    /** Returns ShedLock on the given store. ShedLock cannot wait, so the caller retries a busy lock. */
    static Client shedLock(net.javacrumbs.shedlock.core.LockProvider store, AutoCloseable resources) {
        return new Client(
                name -> {
                    while (true) {
                        var lock = store.lock(new LockConfiguration(Instant.now(), name, LEASE, Duration.ZERO));
                        if (lock.isPresent()) {
                            return lock.get()::unlock;
                        }
                        pauseBeforeRetry();
                    }
                },
                resources);
    }

    static void pauseBeforeRetry() {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS));
    }

    /** Returns a database's session lock. A caller pins a pooled connection while it waits for the lock or holds it. */
    static Client sessionLock(HikariDataSource pool, String lockQuery, String unlockQuery) {
        return new Client(
                name -> {
                    Connection connection = pool.getConnection();
                    call(connection, lockQuery, name);
                    return () -> {
                        try (connection) {
                            call(connection, unlockQuery, name);
                        }
                    };
                },
                pool);
    }

    /** Runs a query that must return true for the lock name. */
    static void call(Connection connection, String query, String name) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(query)) {
            statement.setString(1, name);
            try (ResultSet row = statement.executeQuery()) {
                if (!row.next() || !row.getBoolean(1)) {
                    throw new IllegalStateException(query + " failed for " + name);
                }
            }
        }
    }

    /** Returns Spring Integration's JDBC lock registry on the given pool. */
    static Client springJdbc(HikariDataSource pool) {
        DefaultLockRepository repository = new DefaultLockRepository(pool);
        repository.setTransactionManager(new DataSourceTransactionManager(pool));
        repository.afterPropertiesSet();
        repository.afterSingletonsInstantiated();
        repository.start();
        JdbcLockRegistry registry = new JdbcLockRegistry(repository, LEASE);
        return new Client(name -> acquire(registry.obtain(name)), pool);
    }

    /** Acquires a JDK lock for a {@link Locker}. */
    @SuppressWarnings("LockNotBeforeTry") // The caller releases the lock through the result.
    static AutoCloseable acquire(Lock lock) throws InterruptedException {
        lock.lockInterruptibly();
        return lock::unlock;
    }

    /** Copies the scheme, account and path of {@code servers}, with other hosts. */
    static LockOptions.Builder withHosts(LockOptions servers, List<InetSocketAddress> hosts) {
        LockOptions.Builder builder = LockOptions.builder(servers.scheme()).path(servers.path());
        servers.user().ifPresent(builder::user);
        servers.password().ifPresent(builder::password);
        hosts.forEach(host -> builder.host(host.getHostString(), host.getPort()));
        return builder;
    }

    boolean isHoldfast() {
        return name.startsWith("Holdfast");
    }

    @Override
    public String toString() {
        return isHoldfast() ? "**" + name + "**" : name;
    }
}
