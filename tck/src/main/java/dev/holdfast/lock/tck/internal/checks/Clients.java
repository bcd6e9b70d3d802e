package dev.holdfast.lock.tck.internal.checks;

import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;

/** Opens clients for checks that use many of them at once, which can slow down the servers and the test JVM. */
final class Clients {
    /** An operation timeout for clients whose speed is not under test. */
    static final String LONG_TIMEOUT = "operation-timeout=5s";

    private Clients() {}

    /** Opens a client and establishes its connections. Timeouts are retried, because setup is not under test. */
    static TestClient connected(CheckContext ctx, String... options) throws Exception {
        long from = ctx.now();
        while (true) {
            try {
                TestClient client = ctx.newImpatientClient(options);
                client.tryAcquire(ctx.request(ctx.newLockName())
                                .waitUpTo(ctx.harness().recovery()))
                        .ifPresent(client::release);
                return client;
            } catch (LockUnavailableException e) {
                if (ctx.since(from).compareTo(ctx.harness().recovery()) > 0) {
                    throw e;
                }
                ctx.sleep(CheckContext.SHORT_WAIT);
            }
        }
    }
}
