package dev.holdfast.lock.internal.config;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.CredentialsCache;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import dev.holdfast.lock.spi.support.PasswordFile;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a client's credentials up to date. It asks their source in the background, one call at a time: every 10 seconds,
 * and after a rejected login. A slow or failing source therefore delays no request. This class is thread-safe.
 */
public final class CredentialsRefresher implements CredentialsCache, Supplier<Credentials> {
    private static final long INTERVAL = Duration.ofSeconds(10).toNanos();
    /** Protects a secret store from a storm of rejected logins. */
    private static final long MIN_INTERVAL = Duration.ofMillis(250).toNanos();

    private final Supplier<Credentials> source;
    private final LockOptions options;
    private final TimeSource time;
    private final Mutex lock = new Mutex();

    private volatile @Nullable Credentials value;
    private volatile TimeSource.@Nullable Timer timer;
    private volatile boolean closed;

    // Guarded by lock.
    private boolean reading;
    private long lastReadAt;
    private boolean warned;
    /** Whether the current value was rejected since the last read began. */
    private boolean rejected;
    /** Until this instant a rejection is final, because the source repeated the value after an earlier one. */
    private long confirmedUntil;

    private CredentialsRefresher(Supplier<Credentials> source, LockOptions options, TimeSource time) {
        this.source = source;
        this.options = options;
        this.time = time;
        confirmedUntil = time.nanoTime();
        lastReadAt = confirmedUntil - MIN_INTERVAL;
    }

    /**
     * Returns a refresher that has not read anything yet, or null if the options have a fixed login.
     *
     * @throws LockConfigurationException if the options name two sources, or the provider would ignore the supplier
     */
    public static @Nullable CredentialsRefresher create(LockProvider provider, LockOptions options, TimeSource time) {
        boolean supported = provider.options().contains(PASSWORD_FILE);
        // Another provider either has its own option of this name, or reports it as unknown.
        String file = supported ? options.option(PASSWORD_FILE.name()).orElse(null) : null;
        Supplier<Credentials> supplier = options.credentials().orElse(null);
        if (file == null && supplier == null) {
            return null;
        }
        if (!supported) {
            throw invalid(options, provider.scheme() + " cannot use a credentials supplier; set a fixed login instead");
        }
        if (options.password().isPresent() || (file != null && supplier != null)) {
            throw invalid(options, "give only one of a password, password-file and a credentials supplier");
        }
        return new CredentialsRefresher(
                file != null ? new PasswordFile(PASSWORD_FILE.name(), file) : Objects.requireNonNull(supplier),
                options,
                time);
    }

    private static LockConfigurationException invalid(LockOptions options, String problem) {
        return new LockConfigurationException("Cannot open " + options, List.of(problem));
    }

    /**
     * Returns the options with this cache and its value. The first successful call asks the source on the calling thread,
     * and starts the refreshes. Calls must not overlap.
     */
    public LockOptions applyTo(LockOptions given) throws BackendException {
        if (value == null) {
            try {
                value = read();
            } catch (LockConfigurationException e) {
                throw e;
            } catch (Exception e) {
                // Other JVM languages throw checked exceptions from a supplier. Logs print the messages of causes too.
                if (e instanceof InterruptedException) {
                    Thread.currentThread().interrupt();
                }
                BackendException failure = new BackendException(BackendException.Kind.UNAVAILABLE, describe(e), null);
                failure.setStackTrace(e.getStackTrace());
                throw failure;
            }
            scheduleTick();
        }
        Credentials first = current();
        LockOptions.Builder result = given.toBuilder().credentials(this).user(first.user());
        return (first.password().isEmpty() ? result : result.password(first.password())).build();
    }

    private Credentials read() {
        Credentials read = Objects.requireNonNull(source.get(), "the credentials supplier returned null");
        return read.user().isEmpty() ? new Credentials(options.user().orElse(""), read.password()) : read;
    }

    /** Omits the message of the application's exception, which may quote the secret. */
    private String describe(Throwable failure) {
        return source instanceof PasswordFile
                ? String.valueOf(failure.getMessage())
                : "the credentials supplier failed with " + failure.getClass().getName();
    }

    @Override
    public Credentials current() {
        return Objects.requireNonNull(value);
    }

    @Override
    public Credentials get() {
        return current();
    }

    @Override
    public boolean mayBeOutdated(Credentials used) {
        boolean confirmed;
        lock.lock();
        try {
            if (!used.equals(value)) {
                return true;
            }
            rejected = true;
            confirmed = !Deadlines.hasPassed(time, confirmedUntil);
        } finally {
            lock.unlock();
        }
        refresh();
        return !confirmed;
    }

    /** Returns the latest password, or an empty string before the first read. */
    public String latestPassword() {
        Credentials login = value;
        return login == null ? "" : login.password();
    }

    private void scheduleTick() {
        TimeSource.Timer next = time.schedule(this::tick, time.nanoTime() + INTERVAL);
        timer = next;
        if (closed) {
            next.cancel();
        }
    }

    private void tick() {
        scheduleTick();
        if (lock.get(() -> reading && Deadlines.hasPassed(time, lastReadAt + INTERVAL))) {
            time.execute(() -> warn("the source has not responded for 10 s; give its calls a timeout"));
        }
        refresh();
    }

    private void refresh() {
        boolean afterRejection;
        lock.lock();
        try {
            if (reading || !Deadlines.hasPassed(time, lastReadAt + MIN_INTERVAL)) {
                return;
            }
            reading = true;
            lastReadAt = time.nanoTime();
            afterRejection = rejected;
            rejected = false;
        } finally {
            lock.unlock();
        }
        try {
            time.execute(() -> readInBackground(afterRejection));
        } catch (Throwable noThread) {
            endRead();
        }
    }

    private void readInBackground(boolean afterRejection) {
        try {
            Credentials read = read();
            lock.run(() -> {
                if (!read.equals(value)) {
                    value = read;
                    rejected = false;
                    confirmedUntil = time.nanoTime();
                } else if (afterRejection) {
                    confirmedUntil = time.nanoTime() + INTERVAL;
                }
                warned = false;
            });
        } catch (Throwable e) {
            warn(describe(e));
        } finally {
            endRead();
        }
    }

    private void endRead() {
        lock.lock();
        reading = false;
        lock.unlock();
    }

    /** Warns once until a read succeeds. */
    private void warn(String cause) {
        boolean first = lock.get(() -> {
            boolean before = warned;
            warned = true;
            return !before;
        });
        if (first && !closed) {
            Log.LOGGER.log(
                    System.Logger.Level.WARNING,
                    "Cannot refresh the credentials of " + options + ", so new connections use the previous ones: "
                            + cause);
        }
    }

    /** Stops the periodic refresh. */
    public void close() {
        closed = true;
        TimeSource.Timer last = timer;
        if (last != null) {
            last.cancel();
        }
    }
}
