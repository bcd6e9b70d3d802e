package dev.holdfast.lock.tck.internal.nemesis;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.tck.internal.fixture.TestClient;

/** A client that the nemesis closes and reopens on the same route. */
final class ReopenableClient {
    private final TestClient testClient;
    private volatile LockClient lockClient;
    private volatile boolean closed;

    ReopenableClient(TestClient testClient) {
        this.testClient = testClient;
        lockClient = testClient.lockClient();
    }

    TestClient testClient() {
        return testClient;
    }

    LockClient lockClient() {
        return lockClient;
    }

    /** Returns whether the candidate is the current client and closing has not begun. */
    boolean isInUse(LockClient candidate) {
        return !closed && candidate == lockClient;
    }

    void close() {
        closed = true;
        testClient.close();
    }

    /** Tries to reopen the client if it is closed, and returns whether it is open. */
    boolean reopen() {
        if (closed) {
            if (!tryOpen()) {
                return false;
            }
            lockClient = testClient.lockClient();
            closed = false;
        }
        return true;
    }

    /** Tries to open the closed client with {@code name=value} options. The workers do not get that client. */
    boolean tryOpen(String... options) {
        try {
            testClient.open(options);
            return true;
        } catch (LockException e) {
            return false;
        }
    }
}
