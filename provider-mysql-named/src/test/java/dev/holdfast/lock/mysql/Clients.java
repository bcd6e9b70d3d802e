package dev.holdfast.lock.mysql;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.mysql.internal.server.ConnectionSource;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;

/** Creates the clients and lock requests that the tests use. */
public final class Clients {
    public static final Duration LEASE = Duration.ofSeconds(3);

    /** The message of the error that {@link #failureOf} returns for a body that succeeds. */
    public static final String SUCCEEDED = "the call did not fail";

    private Clients() {}

    public static LockClient open(LockOptions.Builder options) {
        return LockClient.open(new MySqlLockProvider(), options.build());
    }

    public static LockClient open() {
        return open(TestServer.shared().options());
    }

    /** Returns the options of named locks, without a server. */
    public static LockOptions.Builder namedLocks() {
        return LockOptions.builder("mysql").option("lease-table", "false");
    }

    /** Opens a client on named locks and a data source, with options given as alternating names and values. */
    public static LockClient open(DataSource source, String... options) {
        LockOptions.Builder builder = namedLocks();
        for (int i = 0; i < options.length; i += 2) {
            builder.option(options[i], options[i + 1]);
        }
        return LockClient.open(MySqlLockProvider.on(source), builder.build());
    }

    /** Returns the connection source of a client that has no data source. */
    public static ConnectionSource driverSource(MySqlSettings settings) {
        return new DriverSource(settings);
    }

    public static LockRequest request(String name) {
        return LockRequest.of(name).lease(LEASE);
    }

    /** Returns a time limit for a call that started at {@code from}: this one in the full profile, else ten times it. */
    public static Duration limit(long from, Duration tight) {
        return Wait.limit(from, tight.multipliedBy(Profile.current().rounds(10, 1)));
    }

    /** Runs the body on a new thread, and returns its exception, or an AssertionError if it succeeds. */
    public static CompletableFuture<Throwable> failureOf(Body body) {
        return Background.start(() -> {
                    body.run();
                    return new AssertionError(SUCCEEDED);
                })
                .handle((success, failure) -> failure == null ? success : failure);
    }

    public interface Body {
        void run() throws Exception;
    }
}
