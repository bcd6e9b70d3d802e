package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockProvider;

/**
 * Gives a backend the latest credentials, for each new connection. Instances are thread-safe and never block.
 *
 * <p>A provider opts in by listing {@link #PASSWORD_FILE} in {@link LockProvider#options()}. The client then reads the
 * file or calls the application's supplier in the background. The options that {@link LockProvider#open} receives have
 * the first value as their user and password. A backend must not close a working connection because the password
 * changed.
 */
public interface CredentialsCache {
    /** The option {@code password-file}: a UTF-8 file that contains the password, optionally followed by line breaks. */
    Option<String> PASSWORD_FILE = Option.text("password-file", "");

    /** Returns the cache for the options that {@link LockProvider#open} received, also if they have a fixed login. */
    static CredentialsCache of(LockOptions options) {
        if (options.credentials().orElse(null) instanceof CredentialsCache cache) {
            return cache;
        }
        return () ->
                new Credentials(options.user().orElse(""), options.password().orElse(""));
    }

    /** Returns the latest credentials. An empty user or password means none. */
    Credentials current();

    /**
     * Reports that a server rejected a login, which starts a refresh.
     *
     * @param used the result of {@link #current()} that was rejected
     * @return true if newer credentials exist or may arrive, so that the backend must throw {@link
     *     BackendException#outdatedLogin}; false if the rejection is final
     */
    default boolean mayBeOutdated(Credentials used) {
        return false;
    }
}
