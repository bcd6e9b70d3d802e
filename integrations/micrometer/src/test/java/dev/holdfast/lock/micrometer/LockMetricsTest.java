package dev.holdfast.lock.micrometer;

import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MockClock;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.simple.SimpleConfig;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

class LockMetricsTest {
    private static final LockRequest X = LockRequest.of("sku:1");
    private static final LockRequest Y = LockRequest.of("sku:2");

    private final VirtualTime time = new VirtualTime();
    private final MemoryServer server = MemoryServer.durable(time);
    private final MemoryServer.Link link = server.link();
    private final MockClock clock = new MockClock();
    private final SimpleMeterRegistry registry = new SimpleMeterRegistry(SimpleConfig.DEFAULT, clock);

    private LockClient open(MemoryServer.Link connection) {
        return LockClient.open(
                MemoryLockProvider.on(connection),
                LockOptions.builder("memory")
                        .option("operation-timeout", "100ms")
                        .build(),
                time);
    }

    private interface Body {
        void run(LockClient client, LockClient other) throws Exception;
    }

    private void withMetrics(UnaryOperator<LockMetrics> metrics, Body body) throws Exception {
        time.run(() -> {
            try (LockClient client = open(link);
                    LockClient other = open(server.link())) {
                metrics.apply(LockMetrics.of(client)).bindTo(registry);
                body.run(client, other);
            }
            return true;
        });
    }

    private double gauge(String name) throws InterruptedException {
        // Virtual time advances only after pending events have been delivered.
        time.sleep(Duration.ofNanos(1));
        return registry.get(name).gauge().value();
    }

    private String timer(String name, String key, String value) {
        var timer = registry.get(name).tag(key, value).timer();
        return timer.count() + " in " + (long) timer.totalTime(TimeUnit.MILLISECONDS) + " ms";
    }

    private double counter(String name, String key, String value) {
        Counter counter = registry.find(name).tag(key, value).counter();
        return counter == null ? -1 : counter.count();
    }

    /** Returns the counts of a timer's series that are not zero, by the value of one tag. */
    private Map<String, Long> counts(String name, String key) {
        return registry.find(name).timers().stream()
                .filter(timer -> timer.count() > 0)
                .collect(toMap(timer -> String.valueOf(timer.getId().getTag(key)), Timer::count, Long::sum));
    }

    private void assertGauges(int held, int waiting) throws InterruptedException {
        assertThat(gauge("holdfast.lock.held")).as("held").isEqualTo(held);
        assertThat(gauge("holdfast.lock.waiting")).as("waiting").isEqualTo(waiting);
    }

    private <T> T await(CompletableFuture<T> future) throws InterruptedException {
        assertThat(time.await(future, time.nanoTime() + TimeUnit.MINUTES.toNanos(1)))
                .as("the future completes")
                .isTrue();
        return future.join();
    }

    @Test
    void secondBindingOfAClientCountsNothingTwice() throws Exception {
        withMetrics(m -> m, (client, other) -> {
            LockMetrics.of(client).bindTo(registry);
            try (Lease lease = client.acquire(X)) {
                assertGauges(1, 0);
                assertThat(counts("holdfast.lock.acquire", "outcome")).containsEntry("acquired", 1L);
            }
        });
    }

    @Test
    void clientsWithTheSameTagsShareGauges() throws Exception {
        withMetrics(m -> m, (client, other) -> {
            LockMetrics.of(other).bindTo(registry);
            Lease one = client.acquire(X);
            Lease two = other.acquire(Y);
            assertThat(gauge("holdfast.lock.held")).isEqualTo(2);
            one.close();
            two.close();
            assertThat(gauge("holdfast.lock.held")).isZero();
        });
        System.gc();
        withMetrics(m -> m, (client, other) -> {
            Lease later = client.acquire(X);
            assertThat(gauge("holdfast.lock.held")).isEqualTo(1);
            later.close();
        });
    }

    @Test
    void showsTheAgeOfTheOldestHoldOfAllClients() throws Exception {
        String longest = "holdfast.lock.held.longest";
        withMetrics(m -> m, (client, other) -> {
            LockMetrics.of(other).bindTo(registry);
            Lease first = client.acquire(X);
            assertThat(gauge(longest)).isZero();
            clock.addSeconds(60);
            Lease second = other.acquire(Y);
            assertThat(gauge(longest)).isEqualTo(60);
            clock.addSeconds(5);
            first.close();
            assertThat(gauge(longest)).isEqualTo(5);
            second.close();
            assertThat(gauge(longest)).isZero();
        });
    }

    @Test
    void countsEachReader() throws Exception {
        withMetrics(m -> m, (client, other) -> {
            Lease writer = other.acquire(X);
            CompletableFuture<Lease> first = client.acquireAsync(X.shared());
            CompletableFuture<Lease> second = client.acquireAsync(X.shared());
            time.sleep(Duration.ofSeconds(1));
            assertGauges(0, 2);
            writer.close();
            Lease revoked = await(first);
            Lease released = await(second);
            assertGauges(2, 0);
            assertThat(other.revoke(X.name(), revoked.id())).isTrue();
            time.sleep(Duration.ofSeconds(30));
            assertGauges(1, 0);
            released.close();
            assertGauges(0, 0);
            assertThat(counts("holdfast.lock.acquire", "outcome")).containsOnly(entry("acquired", 2L));
            assertThat(counts("holdfast.lock.hold", "end")).containsOnly(entry("lost", 1L), entry("released", 1L));
        });
    }

    @Test
    void timesCallsAndHolds() throws Exception {
        withMetrics(m -> m, (client, other) -> {
            Lease held = other.acquire(X);
            CompletableFuture<Lease> mine = new CompletableFuture<>();
            time.start(() -> {
                try {
                    mine.complete(client.acquire(X));
                } catch (InterruptedException e) {
                    mine.completeExceptionally(e);
                }
            });
            time.sleep(Duration.ofSeconds(2));
            assertThat(gauge("holdfast.lock.waiting")).isEqualTo(1);
            assertThat(gauge("holdfast.lock.held")).isZero();
            assertThat(client.tryAcquire(X)).isEmpty();
            held.close();
            boolean granted = time.await(mine, Long.MAX_VALUE / 2);
            assertThat(granted).isTrue();
            assertThat(gauge("holdfast.lock.waiting")).isZero();
            assertThat(gauge("holdfast.lock.held")).isEqualTo(1);
            time.sleep(Duration.ofSeconds(15));
            mine.join().close();
            client.acquire(Y.holdAtLeast(Duration.ofSeconds(1))).close();
        });
        assertThat(timer("holdfast.lock.acquire", "outcome", "acquired")).isEqualTo("2 in 2000 ms");
        assertThat(timer("holdfast.lock.acquire", "outcome", "busy")).isEqualTo("1 in 0 ms");
        assertThat(timer("holdfast.lock.hold", "end", "released")).isEqualTo("1 in 15000 ms");
        assertThat(timer("holdfast.lock.hold", "end", "deferred")).isEqualTo("1 in 0 ms");
        assertThat(counter("holdfast.lock.renewals", "outcome", "confirmed")).isEqualTo(1);
        assertThat(registry.get("holdfast.lock.held").gauge().value()).isZero();
    }

    @Test
    void countsOneEventPerCallWithPermits() throws Exception {
        LockRequest pool = X.permits(3);
        // With a tag per name, an event of a single permit or of the queue lock would add a series.
        withMetrics(m -> m.groupedBy(name -> name), (client, other) -> {
            Lease foreign = other.acquire(pool);
            Lease first = client.acquire(pool);
            Lease second = client.tryAcquire(pool).orElseThrow();
            assertThat(client.tryAcquire(pool)).isEmpty();
            assertThat(client.tryAcquire(pool.waitUpTo(Duration.ofSeconds(2)))).isEmpty();
            assertGauges(2, 0);

            // One waiter scans the permits, and the others wait for the queue lock.
            CompletableFuture<Lease> served = client.acquireAsync(pool);
            CompletableFuture<Lease> cancelledScanner = client.acquireAsync(pool);
            CompletableFuture<Lease> cancelledInQueue = client.acquireAsync(pool);
            time.sleep(Duration.ofSeconds(2));
            assertGauges(2, 3);
            cancelledInQueue.cancel(false);
            foreign.close();
            Lease third = await(served);
            time.sleep(Duration.ofSeconds(1));
            assertGauges(3, 1);
            cancelledScanner.cancel(false);
            List.of(first, second, third).forEach(Lease::close);
            assertGauges(0, 0);
        });
        assertThat(counts("holdfast.lock.acquire", "outcome"))
                .isEqualTo(Map.of("acquired", 3L, "busy", 2L, "interrupted", 2L));
        assertThat(counts("holdfast.lock.hold", "end")).isEqualTo(Map.of("released", 3L));
        assertThat(registry.getMeters())
                .allSatisfy(meter -> assertThat(meter.getId().getTag("lock")).isEqualTo(X.name()));
    }

    @Test
    void countsOneEventPerAsynchronousCall() throws Exception {
        withMetrics(m -> m, (client, other) -> {
            Lease foreign = other.acquire(X);
            assertThat(await(client.tryAcquireAsync(X))).isEmpty();
            CompletableFuture<Lease> cancelledFirst = client.acquireAsync(X);
            CompletableFuture<Lease> served = client.acquireAsync(X);
            CompletableFuture<String> work = new CompletableFuture<>();
            CompletableFuture<String> call = client.callAsync(X, lease -> work);
            CompletableFuture<String> cancelledLast = client.callAsync(X, lease -> work);
            assertGauges(0, 4);
            cancelledFirst.cancel(false);
            cancelledLast.cancel(false);
            assertGauges(0, 2);

            foreign.close();
            Lease lease = await(served);
            assertGauges(1, 1);
            await(lease.releaseAsync());
            assertGauges(1, 0);
            // The body has begun, so the lock stays held until its work ends.
            call.cancel(false);
            assertGauges(1, 0);
            work.complete("done");
            assertGauges(0, 0);
        });
        assertThat(counts("holdfast.lock.acquire", "outcome"))
                .isEqualTo(Map.of("acquired", 2L, "busy", 1L, "interrupted", 2L));
        assertThat(counts("holdfast.lock.hold", "end")).isEqualTo(Map.of("released", 2L));
    }

    @Test
    void gaugesReturnToZeroWheneverACallIsCancelled() throws Exception {
        int moments = 12;
        withMetrics(m -> m, (client, other) -> {
            link.delay(Duration.ofMillis(2));
            for (LockRequest request : List.of(X, X.permits(2))) {
                for (int millis = 0; millis < moments; millis++) {
                    CompletableFuture<Lease> call = client.acquireAsync(request);
                    time.sleep(Duration.ofMillis(millis));
                    if (!call.cancel(false)) {
                        call.join().close();
                    }
                    time.sleep(Duration.ofSeconds(1));
                    assertGauges(0, 0);
                }
            }
        });
        Map<String, Long> calls = counts("holdfast.lock.acquire", "outcome");
        assertThat(calls).containsOnlyKeys("acquired", "interrupted");
        assertThat(calls.values().stream().mapToLong(count -> count).sum()).isEqualTo(2L * moments);
        assertThat(counts("holdfast.lock.hold", "end")).containsOnly(entry("released", calls.get("acquired")));
    }

    @Test
    void closingTheClientEndsItsAsynchronousWaits() throws Exception {
        withMetrics(m -> m, (client, other) -> {
            Lease foreign = other.acquire(X);
            List<CompletableFuture<Lease>> calls =
                    List.of(client.acquireAsync(X), client.acquireAsync(X), client.acquireAsync(X.permits(1)));
            time.sleep(Duration.ofSeconds(1));
            assertGauges(0, 3);
            client.close();
            assertGauges(0, 0);
            assertThat(calls).allMatch(CompletableFuture::isCompletedExceptionally);
            foreign.close();
        });
        assertThat(counts("holdfast.lock.acquire", "outcome")).isEqualTo(Map.of("closed", 3L));
    }

    @Test
    void theSeriesOfFailuresStartAtZero() throws Exception {
        withMetrics(m -> m, (client, other) -> {
            assertThat(timer("holdfast.lock.acquire", "outcome", "unavailable")).isEqualTo("0 in 0 ms");
            assertThat(timer("holdfast.lock.acquire", "outcome", "refused")).isEqualTo("0 in 0 ms");
            assertThat(counter("holdfast.lock.renewals", "outcome", "unanswered"))
                    .isZero();
        });
    }

    @Test
    void countsOutagesAndLosses() throws Exception {
        withMetrics(m -> m, (client, other) -> {
            assertThat(counter("holdfast.lock.losses", "cause", "revoked")).isZero();
            Lease revoked = client.acquire(X);
            Lease expired = client.acquire(Y.fixedLease(Duration.ofSeconds(1)));
            server.revoke("holdfast", X.name());
            // The client may wake up at 20 s, and then sends the renewals that are due within a second. The next
            // lease's renewal must be due later, so that it falls into the outage.
            time.sleep(Duration.ofSeconds(12));
            assertThat(revoked.isHeld() || expired.isHeld()).isFalse();
            Lease held = client.acquire(X);
            time.sleep(Duration.ofMillis(9500));
            link.cut();
            assertThatThrownBy(() -> client.tryAcquire(Y)).isInstanceOf(LockUnavailableException.class);
            time.sleep(Duration.ofSeconds(1));
            link.mend();
            time.sleep(Duration.ofSeconds(1));
            assertThat(held.isHeld()).isTrue();
        });
        assertThat(counter("holdfast.lock.losses", "cause", "revoked")).isEqualTo(1);
        assertThat(counter("holdfast.lock.losses", "cause", "expired")).isEqualTo(1);
        assertThat(counter("holdfast.lock.losses", "cause", "max_hold")).isZero();
        assertThat(timer("holdfast.lock.hold", "end", "lost")).isEqualTo("2 in 10988 ms");
        assertThat(timer("holdfast.lock.acquire", "outcome", "unavailable")).isEqualTo("1 in 0 ms");
        assertThat(counter("holdfast.lock.renewals", "outcome", "unanswered")).isEqualTo(1);
        assertThat(counter("holdfast.lock.renewals", "outcome", "confirmed")).isEqualTo(1);
    }

    @Test
    void lockNamesAreNotTagsUnlessGrouped() throws Exception {
        withMetrics(m -> m, (client, other) -> {
            client.acquire(X).close();
            client.acquire(Y).close();
        });
        assertThat(registry.getMeters())
                .allSatisfy(m -> assertThat(m.getId().getTag("lock")).isNull());
        long before = registry.getMeters().size();
        withMetrics(
                m -> m.tags(Tags.of("backend", "memory")).groupedBy(name -> name.substring(0, name.indexOf(':'))),
                (client, other) -> {
                    client.acquire(X).close();
                    client.acquire(Y).close();
                });
        assertThat(registry.get("holdfast.lock.acquire")
                        .tags("backend", "memory", "lock", "sku", "outcome", "acquired")
                        .timer()
                        .count())
                .isEqualTo(2);
        assertThat(registry.get("holdfast.lock.held")
                        .tags("backend", "memory", "lock", "sku")
                        .gauge()
                        .value())
                .isZero();
        // Both locks share one further set of meters.
        assertThat(registry.getMeters()).hasSize((int) before * 2);
        assertThat(registry.getMeters().stream().map(Meter::getId).map(Meter.Id::toString))
                .noneMatch(id -> id.contains("sku:"));
    }
}
