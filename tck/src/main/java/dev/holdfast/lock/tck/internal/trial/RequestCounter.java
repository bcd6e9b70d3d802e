package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * Lets a check act once a client has sent a request. On a route that cannot count requests, the check sleeps for an
 * estimate instead of being skipped.
 */
public final class RequestCounter {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(1);

    private final CheckContext ctx;
    private final TestClient client;
    private final boolean counts;

    private RequestCounter(CheckContext ctx, TestClient client, boolean counts) {
        this.ctx = ctx;
        this.client = client;
        this.counts = counts;
    }

    /** Starts counting, until the route delivers or heals. Call it before a request is delayed. */
    public static RequestCounter start(CheckContext ctx, TestClient client) {
        try {
            client.route().holdRequestsAfter(Integer.MAX_VALUE, false);
            return new RequestCounter(ctx, client, true);
        } catch (MissingHook e) {
            return new RequestCounter(ctx, client, false);
        }
    }

    /** Returns the number of requests so far. */
    public int seen() {
        return counts ? client.route().requestsSeen() : 0;
    }

    /** Waits until the route has seen more than {@code count} requests, or until no further request is expected. */
    public void awaitMoreThan(int count, BooleanSupplier noneExpected, Duration estimate) throws InterruptedException {
        if (!counts) {
            ctx.sleep(estimate);
            return;
        }
        while (seen() <= count && !noneExpected.getAsBoolean()) {
            ctx.sleep(POLL_INTERVAL);
        }
    }
}
