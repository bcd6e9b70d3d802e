package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backends;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * Provides locks in a PostgreSQL lease table: {@code postgresql://user:password@host[:port]/database[?option=value]}.
 *
 * <p>{@code docs/backends/postgresql.md} describes the guarantees, options and failure modes.
 */
public final class PostgresLockProvider implements LockProvider {
    private final @Nullable DataSource source;

    /** Creates a provider that opens its own connections to the server named in the options. */
    public PostgresLockProvider() {
        this(null);
    }

    private PostgresLockProvider(@Nullable DataSource source) {
        this.source = source;
    }

    /**
     * Creates a provider that borrows connections from the application's data source, which stays open. The options
     * then have no host, credentials or database.
     *
     * <p>A held lock needs no connection. Requests borrow one briefly, on a background thread, so they never join a
     * transaction of the caller. One more connection listens for releases while callers wait, unless the pool runs out.
     * While the pool is exhausted, locks can be neither acquired nor renewed.
     */
    public static PostgresLockProvider on(DataSource source) {
        return new PostgresLockProvider(Objects.requireNonNull(source, "source"));
    }

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return "postgresql";
    }

    @Override
    public List<String> aliases() {
        return List.of("postgres", "jdbc:postgresql");
    }

    @Override
    public LockOptions normalize(LockOptions options) {
        return PostgresUrls.normalize(options);
    }

    @Override
    public LockGuarantees declared() {
        return PostgresGuarantees.DECLARED;
    }

    @Override
    public List<Option<?>> options() {
        return source == null ? PostgresSettings.OPTIONS : PostgresSettings.DATA_SOURCE_OPTIONS;
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        LockOptions.Reader in = options.reader(options());
        PostgresSettings settings = PostgresSettings.read(in);
        if (source != null) {
            return PostgresBackend.open(ApplicationSource.read(source, in, time), settings, time);
        }
        Supplier<DriverSource> sources = DriverSource.read(options, in, time);
        return Backends.openWithRetries(options, time, () -> PostgresBackend.open(sources.get(), settings, time));
    }

    @Override
    public String toString() {
        return "PostgresLockProvider[" + (source == null ? "own connections" : "an application's data source") + "]";
    }
}
