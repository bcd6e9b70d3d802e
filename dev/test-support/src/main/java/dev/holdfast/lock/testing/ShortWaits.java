package dev.holdfast.lock.testing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/** Checks that callers who give up faster than one thread can clean up after them leave no lock taken. */
public final class ShortWaits {
    /** The latency in each direction that the callers' link must add. */
    public static final Duration LATENCY = Duration.ofMillis(75);

    private static final int THREADS = 96;
    private static final int NAMES = 100;
    private static final Duration WAIT = Duration.ofMillis(250);
    private static final Duration LOAD = Duration.ofSeconds(4);

    /** Shorter than a lease or a session, so that only the cleanup can free a lock in time. */
    private static final Duration PATIENCE = Duration.ofSeconds(8);

    private ShortWaits() {}

    /**
     * Lets many callers of {@code far} contend with short waits, and then acquires each lock with {@code near}. Half of
     * the locks are held meanwhile, so that waits end in the queue. The other waits end during an acquire request.
     */
    public static void assertLocksAreFreeAfterwards(LockClient near, LockClient far) throws Exception {
        String prefix = UUID.randomUUID() + "-";
        List<Lease> held = new ArrayList<>();
        for (int i = 0; i < NAMES / 2; i++) {
            held.add(near.acquire(LockRequest.of(prefix + i).waitUpTo(PATIENCE)));
        }
        long end = Wait.in(LOAD);
        List<CompletableFuture<Integer>> callers = new ArrayList<>();
        for (int i = 0; i < THREADS; i++) {
            callers.add(Background.start(() -> giveUpUntil(far, prefix, end)));
        }
        assertThat(callers.stream().mapToInt(CompletableFuture::join).sum()).isGreaterThan(THREADS);
        held.forEach(Lease::close);

        List<CompletableFuture<String>> successors = IntStream.range(0, NAMES)
                .mapToObj(i -> LockRequest.of(prefix + i).waitUpTo(PATIENCE))
                .map(request -> Background.start(() -> near.call(request, Lease::name)))
                .toList();
        assertThat(successors.stream()
                        .filter(successor ->
                                successor.handle((name, e) -> e != null).join())
                        .count())
                .as("locks that stayed taken")
                .isZero();
    }

    private static int giveUpUntil(LockClient client, String prefix, long end) throws InterruptedException {
        int calls = 0;
        for (; Wait.TIME.nanoTime() - end < 0; calls++) {
            String name = prefix + ThreadLocalRandom.current().nextInt(NAMES);
            try {
                client.tryAcquire(LockRequest.of(name).waitUpTo(WAIT)).ifPresent(Lease::close);
            } catch (LockUnavailableException e) {
                // The wait ended before the first response, which also leaves work for the cleanup.
            }
        }
        return calls;
    }
}
