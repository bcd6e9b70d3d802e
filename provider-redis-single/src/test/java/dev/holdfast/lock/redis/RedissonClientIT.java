package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.redisson.RedissonConnectors;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import io.netty.resolver.AbstractAddressResolver;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Promise;
import java.io.File;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URL;
import java.net.URLClassLoader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.ServiceLoader;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.redisson.config.NameMapper;
import redis.clients.jedis.Jedis;

/** Tests locking through an application's Redisson client. */
class RedissonClientIT {
    private static final LockRequest X = LockRequest.of("x");

    private final TestServer server = TestServer.shared();
    private final RedissonClient redisson = ApplicationClient.OnRedisson.client(address());
    private final LockClient locks = on(redisson);
    private final LockClient jedis = LockClient.open(new RedisLockProvider(), server.options());

    private InetSocketAddress address() {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port());
    }

    private static LockClient on(RedissonClient redisson) {
        return LockClient.open(
                RedissonLockProvider.on(redisson), LockOptions.builder("redis").build());
    }

    @AfterEach
    void close() {
        locks.close();
        jedis.close();
        redisson.shutdown();
    }

    private void awaitWaiter() throws Exception {
        Wait.until("a client waits", () -> {
            try (Jedis admin = server.admin()) {
                // A former waiter may still be subscribed, so check the channel of the client in the queue.
                String held = admin.get("holdfast:lock:x");
                return held != null
                        && held.contains(",")
                        && admin.pubsubChannels("holdfast:lock:x:" + held.substring(held.indexOf(',') + 1))
                                        .size()
                                == 1;
            }
        });
    }

    @Test
    void sharesLocksAndTokensWithJedisClients() throws Exception {
        Lease first = locks.acquire(X);
        assertThat(jedis.tryAcquire(X)).isEmpty();
        CompletableFuture<Lease> second = Background.start(() -> jedis.acquire(X));
        awaitWaiter();
        long from = Wait.TIME.nanoTime();
        assertThat(first.release()).isEqualTo(ReleaseOutcome.RELEASED);
        Lease got = second.get(5, TimeUnit.SECONDS);
        assertThat(Wait.since(from)).isLessThan(TimeLimits.since(from, Duration.ofMillis(500)));
        assertThat(got.token()).isGreaterThan(first.token());
        CompletableFuture<Lease> third = Background.start(() -> locks.acquire(X));
        awaitWaiter();
        from = Wait.TIME.nanoTime();
        got.close();
        try (Lease again = third.get(5, TimeUnit.SECONDS)) {
            assertThat(Wait.since(from)).isLessThan(TimeLimits.since(from, Duration.ofMillis(500)));
            assertThat(again.token()).isGreaterThan(got.token());
        }
    }

    @Test
    void aClosedLockClientLeavesTheApplicationsClientOpen() throws Exception {
        CompletableFuture<Lease> waiter;
        try (LockClient brief = on(redisson);
                Lease held = jedis.acquire(X)) {
            waiter = Background.start(() -> brief.acquire(X));
            awaitWaiter();
            assertThat(held.isHeld()).isTrue();
        }
        Wait.until("the waiter has ended", waiter::isDone);
        assertThat(redisson.isShutdown()).isFalse();
        Wait.until("no subscription is left", () -> {
            try (Jedis admin = server.admin()) {
                return admin.pubsubChannels("*").isEmpty();
            }
        });
        locks.acquire(X).close();
    }

    @Test
    void scriptsAreResentAfterAFlush() throws Exception {
        locks.acquire(X).close();
        try (Jedis admin = server.admin()) {
            admin.scriptFlush();
        }
        locks.acquire(X).close();
    }

    /** Simulates a planned DNS change. */
    @Test
    void subscriptionsFollowADnsChange() throws Exception {
        try (TestLink old = new TestLink(server.port());
                TestLink moved = new TestLink(server.port())) {
            AtomicReference<TestLink> dns = new AtomicReference<>(old);
            Config config =
                    ApplicationClient.OnRedisson.config(InetSocketAddress.createUnresolved("redis.test", old.port()));
            config.setAddressResolverGroupFactory((datagrams, sockets, servers) -> new Dns(dns::get));
            config.useSingleServer().setDnsMonitoringInterval(20);
            RedissonClient application = Redisson.create(config);
            RedisConnector connector = RedissonConnectors.connect(application, Wait.TIME, TimeUnit.SECONDS.toNanos(2));
            try {
                connector.subscribe("x", () -> {}, Wait.inMillis(2000));
                connector.publish("y", Wait.inMillis(2000));
                dns.set(moved);
                Wait.until("Redisson has left the old address", () -> port(application) == moved.port());
                old.silenceOpenConnections();
                CompletableFuture<Void> received = new CompletableFuture<>();
                connector.publish("y", Wait.inMillis(2000));
                connector.subscribe("z", () -> received.complete(null), Wait.inMillis(2000));
                connector.publish("z", Wait.inMillis(2000));
                received.get(20, TimeUnit.SECONDS);
                Wait.until("the earlier subscription is active", () -> connector.isSubscribed("x"));
            } finally {
                connector.close();
                application.shutdown();
            }
        }
    }

    private static int port(RedissonClient client) {
        return ((Redisson) client)
                .getCommandExecutor()
                .getConnectionManager()
                .getEntry(0)
                .getClient()
                .getAddr()
                .getPort();
    }

    /** Resolves every host name to one proxy. */
    private static final class Dns extends AddressResolverGroup<InetSocketAddress> {
        private final Supplier<TestLink> link;

        Dns(Supplier<TestLink> link) {
            this.link = link;
        }

        @Override
        protected AddressResolver<InetSocketAddress> newResolver(EventExecutor executor) {
            return new AbstractAddressResolver<>(executor, InetSocketAddress.class) {
                @Override
                protected boolean doIsResolved(InetSocketAddress address) {
                    return !address.isUnresolved();
                }

                @Override
                protected void doResolve(InetSocketAddress address, Promise<InetSocketAddress> promise) {
                    promise.setSuccess(address());
                }

                @Override
                protected void doResolveAll(InetSocketAddress address, Promise<List<InetSocketAddress>> promise) {
                    promise.setSuccess(List.of(address()));
                }
            };
        }

        private InetSocketAddress address() {
            return new InetSocketAddress(
                    InetAddress.getLoopbackAddress(), link.get().port());
        }
    }

    /** An application's clients may use different name mappers, and Jedis has none. */
    @Test
    void theNameMapperIsNotApplied() throws Exception {
        Config config = ApplicationClient.OnRedisson.config(address());
        config.setNameMapper(new NameMapper() {
            @Override
            public String map(String name) {
                return "app:" + name;
            }

            @Override
            public String unmap(String name) {
                return name.substring("app:".length());
            }
        });
        RedissonClient mapping = Redisson.create(config);
        try (LockClient mapped = on(mapping)) {
            Lease held = jedis.acquire(X);
            CompletableFuture<Lease> next = Background.start(() -> mapped.acquire(X));
            awaitWaiter();
            long from = Wait.TIME.nanoTime();
            held.close();
            try (Lease got = next.get(5, TimeUnit.SECONDS)) {
                assertThat(Wait.since(from)).isLessThan(TimeLimits.since(from, Duration.ofMillis(500)));
                assertThat(got.token()).isGreaterThan(held.token());
            }
        } finally {
            mapping.shutdown();
        }
    }

    @Test
    void aClientInAnotherModeIsRefused() {
        Config config = new Config().setLazyInitialization(true);
        config.useReplicatedServers().addNodeAddress("redis://127.0.0.1:1");
        RedissonClient several = Redisson.create(config);
        try {
            assertThatThrownBy(() -> on(several))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("useSingleServer");
        } finally {
            several.shutdown();
        }
    }

    @Test
    void connectionOptionsAreRefused() {
        assertThatThrownBy(() -> LockClient.open(RedissonLockProvider.on(redisson), server.options()))
                .isInstanceOf(LockConfigurationException.class);
    }

    @Test
    void theProviderLoadsWithoutRedisson() throws Exception {
        List<URL> without = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
            if (!entry.contains("redisson")) {
                without.add(new File(entry).toURI().toURL());
            }
        }
        try (URLClassLoader loader =
                new URLClassLoader(without.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
            assertThatThrownBy(() -> loader.loadClass(RedissonClient.class.getName()))
                    .isInstanceOf(ClassNotFoundException.class);
            Class<?> found = ServiceLoader.load(loader.loadClass(LockProvider.class.getName()), loader).stream()
                    .map(ServiceLoader.Provider::get)
                    .map(Object::getClass)
                    .filter(type -> type.getSimpleName().equals("RedisLockProvider"))
                    .findFirst()
                    .orElseThrow();
            // Frameworks reflect on all declared members.
            assertThat(found.getDeclaredMethods()).isNotEmpty();
            assertThat(found.getDeclaredConstructors()).isNotEmpty();
        }
    }
}
