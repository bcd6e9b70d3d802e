package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Pauses servers that have little spare capacity, while calls for free locks keep arriving (rule X9). The route limits
 * the rate of requests, so the result does not depend on the machine's speed.
 */
public final class OverloadTrial {
    public static final Duration PAUSE = Duration.ofSeconds(10);
    public static final Duration RECOVERY = Duration.ofSeconds(15);
    public static final int TARGET_PERCENT = 95;

    private static final int CALLS_PER_SECOND = 14;
    /** The share of the servers' capacity that the calls and the clients' background work need. */
    private static final double LOAD = 0.7;

    /** One round of probes and renewals. */
    private static final Duration PERIOD = Duration.ofSeconds(10);

    private static final Duration CALL_LIMIT = Duration.ofMinutes(1);

    /** A call for a free lock. */
    public interface Call {
        /** Acquires and releases an unused lock without a wait, and returns whether it was granted. */
        boolean succeeds(int number) throws Exception;
    }

    /** The outcomes of the calls that began after the pause, in their order. */
    public record Result(List<Boolean> calls) {
        /** Returns the share of successes among the calls that began after the time for recovery. */
        public double percentAfterRecovery() {
            List<Boolean> late = calls.subList(callsIn(RECOVERY), calls.size());
            return 100.0 * late.stream().filter(granted -> granted).count() / late.size();
        }

        /** Returns the time from the end of the pause to the start of the last call that failed. */
        public double secondsToLastFailure() {
            return (calls.lastIndexOf(false) + 1.0) / CALLS_PER_SECOND;
        }
    }

    private final TestClock clock;
    private final Route route;
    private final Call call;
    private int started;

    /** @param route the route of all clients that make the calls */
    public OverloadTrial(TestClock clock, Route route, Call call) {
        this.clock = clock;
        this.route = route;
        this.call = call;
    }

    /** Counts the requests of the calls on healthy servers, and returns a capacity per second that suits that load. */
    public int measureCapacity() throws InterruptedException {
        // This finds a missing hook at once, and the first calls open the connections.
        route.limitRequests(Integer.MAX_VALUE, Duration.ZERO);
        callFor(Duration.ofSeconds(1));
        route.holdRequestsAfter(Integer.MAX_VALUE, false);
        callFor(PERIOD);
        return (int) Math.ceil(route.requestsSeen() / LOAD / PERIOD.toSeconds());
    }

    /** Pauses the servers, and then lets them serve this many requests a second. The route stays limited. */
    public Result run(int capacity) throws InterruptedException {
        route.limitRequests(capacity, PAUSE);
        List<Boolean> calls = callFor(PAUSE.plus(RECOVERY).plus(PERIOD));
        return new Result(calls.subList(callsIn(PAUSE), calls.size()));
    }

    /** Starts calls at a steady rate, whatever happens to the earlier ones, and returns their outcomes. */
    private List<Boolean> callFor(Duration duration) throws InterruptedException {
        long start = clock.now();
        List<CompletableFuture<Boolean>> outcomes = new ArrayList<>();
        for (int i = 0; i < callsIn(duration); i++) {
            clock.sleep(Duration.ofSeconds(i).dividedBy(CALLS_PER_SECOND).minusNanos(clock.now() - start));
            outcomes.add(startCall(started++));
        }
        clock.await(CompletableFuture.allOf(outcomes.toArray(CompletableFuture<?>[]::new)), CALL_LIMIT);
        return outcomes.stream().map(outcome -> outcome.getNow(false)).toList();
    }

    private CompletableFuture<Boolean> startCall(int number) {
        CompletableFuture<Boolean> outcome = new CompletableFuture<>();
        clock.start("caller", () -> {
            try {
                outcome.complete(call.succeeds(number));
            } catch (Throwable e) {
                outcome.completeExceptionally(e);
            }
        });
        return outcome;
    }

    private static int callsIn(Duration duration) {
        return (int) duration.toSeconds() * CALLS_PER_SECOND;
    }
}
