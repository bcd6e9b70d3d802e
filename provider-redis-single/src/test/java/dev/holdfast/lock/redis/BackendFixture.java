package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;

/** Gives each test two backends on the shared server, and closes every backend that the test opens. */
abstract class BackendFixture {
    static final Duration LEASE = Duration.ofSeconds(30);

    final TestServer server = TestServer.shared();
    private final List<LockBackend> opened = new ArrayList<>();
    final LockBackend backend = open("");
    final LockBackend other = open("");

    LockBackend open(String query) {
        try {
            LockBackend b = new RedisLockProvider().open(server.options(query), Wait.TIME);
            opened.add(b);
            return b;
        } catch (BackendException e) {
            throw new AssertionError(e);
        }
    }

    @AfterEach
    void close() {
        opened.forEach(LockBackend::close);
    }

    static long deadline() {
        return Wait.inMillis(2000);
    }

    static Hold granted(LockBackend by, TestAttempt attempt) throws Exception {
        AcquireResult result = by.acquire(attempt, deadline());
        assertThat(result).isInstanceOf(AcquireResult.Granted.class);
        return ((AcquireResult.Granted) result).hold();
    }

    static Duration busy(LockBackend by, TestAttempt attempt) throws Exception {
        AcquireResult result = by.acquire(attempt, deadline());
        assertThat(result).isInstanceOf(AcquireResult.Busy.class);
        return ((AcquireResult.Busy) result).retryAfter();
    }
}
