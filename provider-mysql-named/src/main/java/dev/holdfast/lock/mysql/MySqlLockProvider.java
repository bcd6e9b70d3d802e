package dev.holdfast.lock.mysql;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.mysql.internal.lease.LeaseBackend;
import dev.holdfast.lock.mysql.internal.named.MySqlBackend;
import dev.holdfast.lock.mysql.internal.server.ConnectionSource;
import dev.holdfast.lock.mysql.internal.server.JdbcParameters;
import dev.holdfast.lock.mysql.internal.server.MySqlGuarantees;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backends;
import java.util.List;
import java.util.Objects;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * Provides locks on MySQL or MariaDB: {@code
 * mysql://user:password@host[:port]/schema[?option=value]}. The scheme {@code mariadb} and JDBC URLs work too.
 *
 * <p>By default, a lock is a row in a table, which survives restarts and works on Galera. With {@code
 * lease-table=false}, it is a named lock, which ends with its connection. The two modes do not exclude each other.
 *
 * <p>{@code docs/backends/mysql.md} describes the guarantees, options and failure modes.
 */
public final class MySqlLockProvider implements LockProvider {
    private final @Nullable DataSource source;

    /** Creates a provider that opens its own connections to the server named in the options. */
    public MySqlLockProvider() {
        this(null);
    }

    private MySqlLockProvider(@Nullable DataSource source) {
        this.source = source;
    }

    /**
     * Creates a provider that borrows connections from the application's data source, which stays open. The options
     * then have no host, credentials or schema.
     *
     * <p>The lease table borrows up to {@code connections}, which is six by default, for a second at a time. These
     * connections never join a transaction of the caller. A pool needs room for them besides the application's own work;
     * while it is exhausted, locks are unavailable, and if it stays so, all leases end.
     *
     * <p>Named locks keep one connection for each session: up to {@code sessions} of them, plus up to {@code
     * waiting-sessions} for contended locks, which is also six by default.
     */
    public static MySqlLockProvider on(DataSource source) {
        return new MySqlLockProvider(Objects.requireNonNull(source, "source"));
    }

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return "mysql";
    }

    @Override
    public List<String> aliases() {
        return List.of("jdbc:mysql", "mariadb", "jdbc:mariadb");
    }

    @Override
    public LockOptions normalize(LockOptions options) {
        return source == null ? JdbcParameters.normalize(options) : options;
    }

    @Override
    public LockGuarantees declared() {
        return MySqlGuarantees.LEASE_TABLE;
    }

    @Override
    public LockGuarantees declared(LockOptions options) {
        return options.reader(options()).get(MySqlSettings.LEASE_TABLE) ? declared() : MySqlGuarantees.NAMED_LOCKS;
    }

    @Override
    public List<Option<?>> options() {
        return source == null ? MySqlSettings.OPTIONS : MySqlSettings.DATA_SOURCE_OPTIONS;
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        if (source != null) {
            MySqlSettings settings = MySqlSettings.readForDataSource(options);
            return openBackend(new ApplicationSource(source), settings, time);
        }
        MySqlSettings settings = MySqlSettings.read(options);
        return Backends.openWithRetries(options, time, () -> openBackend(new DriverSource(settings), settings, time));
    }

    private static LockBackend openBackend(ConnectionSource source, MySqlSettings settings, TimeSource time)
            throws BackendException {
        MySqlBackend.initializeLateClasses();
        return settings.usesLeaseTable()
                ? LeaseBackend.open(source, settings, time)
                : MySqlBackend.open(source, settings, time);
    }

    @Override
    public String toString() {
        return "MySqlLockProvider[" + (source == null ? "own connections" : "an application's data source") + "]";
    }
}
