package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import java.time.Duration;

/** Waits for clients to remove their entries from the servers, which they do in the background. */
public final class ServerEntries {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    private ServerEntries() {}

    /** Waits up to a liveness limit until the count is back at the baseline, and returns the entries above it. */
    public static long awaitBaseline(CheckContext ctx, long baseline, Duration limit) throws Exception {
        long from = ctx.now();
        long count = ctx.servers().countEntries();
        while (count > baseline && ctx.since(from).compareTo(limit.plus(ctx.livenessAllowance())) < 0) {
            ctx.sleep(POLL_INTERVAL);
            count = ctx.servers().countEntries();
        }
        return Math.max(0, count - baseline);
    }
}
