package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Verifies that the full profile finds a backend whose clients cannot connect while others work. */
@Tag("slow")
class ReopenUnderLoadTest {
    private static final class StarvesLogins extends BackendInterceptor {
        private static final Duration QUIET = Duration.ofSeconds(5);

        private final Map<Client, Long> lastRequests = new ConcurrentHashMap<>();

        @Override
        LockBackend open(LockProvider provider, LockOptions options, TimeSource time) throws BackendException {
            if (lastRequests.values().stream().anyMatch(at -> time.nanoTime() - at < QUIET.toNanos())) {
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "the server is busy", null);
            }
            return super.open(provider, options, time);
        }

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            lastRequests.put(client, client.time.nanoTime());
            return super.acquire(client, attempt, deadline);
        }

        @Override
        void close(Client client) {
            lastRequests.remove(client);
            super.close(client);
        }
    }

    @Test
    void fullProfileReopensAClientUnderLoad(@TempDir Path reports) {
        assertThat(ConsoleSummary.of(DirectRun.of(
                        new StarvesLogins().harness(true, true), Catalog.all(Profile.FULL), "G6_.*", reports)))
                .contains("a client can be reopened under load: still not true");
    }
}
