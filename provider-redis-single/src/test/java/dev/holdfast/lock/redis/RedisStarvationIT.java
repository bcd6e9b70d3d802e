package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.redis.client.Reservations;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests that a busy client cannot starve a distant waiter, and that a dead waiter cannot block the lock. */
class RedisStarvationIT {
    private static final LockRequest X = LockRequest.of("x");

    private final TestServer server = TestServer.shared();
    private final Link link = Link.to(() -> new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port()));
    private final Clients clients = new Clients();

    @AfterEach
    void close() {
        link.mend();
        clients.close();
        link.close();
    }

    private LockClient near(String layout) {
        return clients.open(server.uri() + "?layout=" + layout);
    }

    private LockClient distant(String layout) {
        return clients.open("redis://127.0.0.1:" + link.address().getPort() + "?layout=" + layout);
    }

    private int channels() {
        try (Jedis admin = server.admin()) {
            return admin.pubsubChannels().size();
        }
    }

    /** Starts a waiter, and returns when it is subscribed and queued with a reservation that covers its latency. */
    private CompletableFuture<Optional<Lease>> startWaiter(LockClient client, Duration wait, long latencyMillis)
            throws Exception {
        CompletableFuture<Optional<Lease>> waiter = Background.start(() -> client.tryAcquire(X.waitUpTo(wait)));
        Wait.until("the waiter has subscribed", () -> channels() == 1);
        Wait.until("the waiter is queued", () -> queuedReservation() >= Math.max(1, 8 * latencyMillis));
        return waiter;
    }

    /** Returns the milliseconds that the only waiter has asked for in either layout, or 0 if it is not queued. */
    private long queuedReservation() {
        try (Jedis admin = server.admin()) {
            String queue = admin.get("holdfast:queue:lock:x") + " " + admin.get("holdfast:lock:x");
            Matcher millis = Pattern.compile("(?:,\\d+:[^:]+:|,\\+)(\\d+)").matcher(queue);
            return millis.find() ? Long.parseLong(millis.group(1)) : queue.contains(",") ? Reservations.MIN_MILLIS : 0;
        }
    }

    @ParameterizedTest
    @CsvSource({"holdfast,2,0", "holdfast,150,0", "holdfast,150,20", "redisson,2,0", "redisson,150,0", "redisson,150,20"
    })
    @Tag("full")
    void aLoopingClientDoesNotStarveADistantWaiter(String layout, long latencyMillis, long loopWaitSeconds)
            throws Exception {
        LockClient looping = near(layout);
        LockClient waiting = distant(layout);
        link.delay(Duration.ofMillis(latencyMillis));
        Optional<Lease> held = looping.tryAcquire(X);
        var served = startWaiter(waiting, Duration.ofSeconds(20), latencyMillis).thenApply(lease -> {
            lease.ifPresent(Lease::close);
            return lease.isPresent();
        });
        for (int holds = 0; !served.isDone(); ) {
            if (held.isPresent()) {
                assertThat(++holds).as("holds while the other client waits").isLessThan(10);
                Wait.pass(Duration.ofMillis(20));
                held.get().close();
            }
            held = looping.tryAcquire(X.waitUpTo(Duration.ofSeconds(loopWaitSeconds)));
        }
        assertThat(soon(served)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"holdfast", "redisson"})
    @Tag("full")
    void aPartitionedWaiterDoesNotMakeTryAcquireFail(String layout) throws Exception {
        LockClient holder = near(layout);
        Lease held = holder.acquire(X);
        var unused = startWaiter(distant(layout), Duration.ofSeconds(20), 0);
        link.hold();
        held.close();
        assertThat(holder.tryAcquire(X)).isPresent();
    }

    @ParameterizedTest
    @ValueSource(strings = {"holdfast", "redisson"})
    void aWaiterThatGaveUpLeavesNoReservation(String layout) throws Exception {
        Lease held = near(layout).acquire(X);
        assertThat(soon(startWaiter(distant(layout), Duration.ofMillis(700), 0)))
                .isEmpty();
        Wait.until("the waiter has unsubscribed", () -> channels() == 0);
        held.close();
        long from = Wait.TIME.nanoTime();
        Wait.until("only the counter is left", () -> {
            try (Jedis admin = server.admin()) {
                return admin.dbSize() == 1;
            }
        });
        assertThat(Wait.since(from))
                .as("less than the time to live of a queue")
                .isLessThan(TimeLimits.since(from, Duration.ofSeconds(2)));
    }
}
