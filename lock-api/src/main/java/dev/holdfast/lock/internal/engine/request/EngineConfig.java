package dev.holdfast.lock.internal.engine.request;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.config.CredentialsRefresher;
import dev.holdfast.lock.internal.config.Requirements;
import dev.holdfast.lock.spi.TimeSource;
import org.jspecify.annotations.Nullable;

/**
 * The settings of one client, fixed when it is opened. Timeouts are in nanoseconds.
 *
 * @param options the options; their {@code toString()} hides secrets and identifies the client in messages
 * @param declared the guarantees that the provider declares
 * @param requirements the guarantees that the servers must offer
 * @param label the default label of holders, or empty
 * @param credentials the source of rotating credentials, or null if the login is fixed
 */
public record EngineConfig(
        LockOptions options,
        LockGuarantees declared,
        Requirements requirements,
        TimeSource time,
        long operationTimeout,
        long closeTimeout,
        String label,
        @Nullable CredentialsRefresher credentials) {
    /** Returns the deadline for a request that is sent now. */
    public long operationDeadline() {
        return time.nanoTime() + operationTimeout;
    }

    /** Returns the password of new connections, or an empty string. */
    public String password() {
        return password(options, credentials);
    }

    /** Like {@link #password()}, for a client that could not be opened. */
    public static String password(LockOptions options, @Nullable CredentialsRefresher credentials) {
        return credentials == null ? options.password().orElse("") : credentials.latestPassword();
    }
}
