package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** Base class of tests that share the servers which their class chooses. Each test gets empty servers and new links. */
abstract class SharedNodes {
    @SuppressWarnings("NullAway.Init") // Each subclass chooses its servers.
    static RedisNodes servers;

    ClientLinks links;

    @AfterAll
    static void stop() {
        if (!servers.isShared()) {
            servers.close();
        }
    }

    @BeforeEach
    void connect() {
        links = servers.links();
    }

    @AfterEach
    void cleanUp() throws Exception {
        links.close();
        servers.flushAll();
    }

    static AcquireResult.Granted granted(RedlockBackend backend, TestAttempt attempt) throws Exception {
        AcquireResult result = backend.acquire(attempt, Wait.in(Duration.ofSeconds(2)));
        assertThat(result).isInstanceOf(AcquireResult.Granted.class);
        return (AcquireResult.Granted) result;
    }
}
