package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.lang.reflect.Array;
import java.net.InetSocketAddress;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol.Command;

/** Clients of d6de9ce and current ones share a wait queue that also has a departed waiter and a pattern subscriber. */
@Tag("full")
@Timeout(120)
class RedisMixedWaitersIT {
    private static final ClassLoader CURRENT = RedisMixedWaitersIT.class.getClassLoader();
    private static final int WAITERS = 4;

    /** Also the timeout of an entry in a fair queue. */
    private static final Duration LEASE = Duration.ofSeconds(2);

    private final Deque<AutoCloseable> opened = new ArrayDeque<>();

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable each : opened) {
            each.close();
        }
    }

    private <T extends AutoCloseable> T closeLater(T resource) {
        opened.push(resource);
        return resource;
    }

    @ParameterizedTest
    @CsvSource({
        "redis, fair=false",
        "redis, fair=true",
        "redis, layout=redisson",
        "redlock, max-lease=2s&node-timeout=200ms"
    })
    void eachVersionServesTheOthersWaiters(String scheme, String options) throws Exception {
        URL jar = Path.of(Releases.jar("d6de9ce")).toUri().toURL();
        ClassLoader released = closeLater(new URLClassLoader(new URL[] {jar}, ClassLoader.getPlatformClassLoader()));
        Servers servers = closeLater(Servers.start(scheme));
        String uri = servers.uri().replaceFirst("\\?.*", "") + "?" + options;
        InetSocketAddress node = servers.nodes().get(0).address();
        Jedis admin = closeLater(new Jedis(node.getHostString(), node.getPort()));
        closeLater(new Jedis(node.getHostString(), node.getPort())).sendCommand(Command.PSUBSCRIBE, "*");

        for (List<ClassLoader> versions : List.of(List.of(released, CURRENT), List.of(CURRENT, released))) {
            AutoCloseable held =
                    open(versions.get(0), uri).acquire(Duration.ofSeconds(20)).orElseThrow();
            assertThat(open(versions.get(1), uri).acquire(Duration.ofMillis(300)))
                    .isEmpty();
            Wait.until("the waiter has left", () -> admin.pubsubChannels().isEmpty());
            List<Integer> served = new CopyOnWriteArrayList<>();
            AtomicInteger holders = new AtomicInteger();
            List<CompletableFuture<?>> waiters = new ArrayList<>();
            for (int i = 1; i <= WAITERS; i++) {
                int number = i;
                Client client = open(versions.get(i % 2), uri);
                waiters.add(Background.start(() -> {
                    try (AutoCloseable lease =
                            client.acquire(Duration.ofSeconds(20)).orElseThrow()) {
                        assertThat(holders.incrementAndGet()).isOne();
                        served.add(number);
                        Wait.pass(Duration.ofMillis(20));
                        return holders.decrementAndGet();
                    }
                }));
                Wait.until(
                        "the waiter has subscribed", () -> admin.clientList().split(" sub=[1-9]", -1).length > number);
            }
            // Each version must now have accepted the entries that the other one extended.
            Wait.pass(LEASE.plusMillis(200));
            assertThat(served).isEmpty();

            held.close();

            for (CompletableFuture<?> waiter : waiters) {
                waiter.get(20, TimeUnit.SECONDS);
            }
            if (options.equals("fair=true")) {
                assertThat(served).containsExactly(1, 2, 3, 4);
            }
        }
    }

    private Client open(ClassLoader version, String uri) throws Exception {
        Thread thread = Thread.currentThread();
        ClassLoader previous = thread.getContextClassLoader();
        thread.setContextClassLoader(version);
        try {
            Object noRequirements = Array.newInstance(version.loadClass(Require.class.getName()), 0);
            Object client = version.loadClass(LockProviders.class.getName())
                    .getMethod("open", String.class, noRequirements.getClass())
                    .invoke(null, uri, noRequirements);
            return new Client(version, closeLater((AutoCloseable) client));
        } finally {
            thread.setContextClassLoader(previous);
        }
    }

    /** A {@link LockClient} of either version. */
    private record Client(ClassLoader version, AutoCloseable client) {
        Optional<AutoCloseable> acquire(Duration wait) throws ReflectiveOperationException {
            Class<?> type = version.loadClass(LockRequest.class.getName());
            Object request = type.getMethod("of", String.class).invoke(null, "x");
            request = type.getMethod("lease", Duration.class).invoke(request, LEASE);
            request = type.getMethod("waitUpTo", Duration.class).invoke(request, wait);
            Object lease = version.loadClass(LockClient.class.getName())
                    .getMethod("tryAcquire", type)
                    .invoke(client, request);
            return ((Optional<?>) lease).map(AutoCloseable.class::cast);
        }
    }
}
