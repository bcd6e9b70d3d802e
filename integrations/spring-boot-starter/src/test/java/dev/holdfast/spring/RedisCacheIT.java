package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Servers;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledIf;
import org.springframework.cache.Cache;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.ClassUtils;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.ClientPauseMode;

/** Tests two instances whose writers read a balance from a shared Redis cache with the default settings. */
@Timeout(60)
class RedisCacheIT {
    @AutoClose
    private static final Node REDIS = Servers.redis(1).nodes().get(0);

    private final AtomicInteger stored = new AtomicInteger();
    private final String lockUri = "memory://" + UUID.randomUUID();

    @AutoClose
    private final Jedis operator =
            new Jedis(REDIS.published().getHostString(), REDIS.published().getPort());

    @AutoClose
    private final AnnotationConfigApplicationContext first = start();

    @AutoClose
    private final AnnotationConfigApplicationContext second = start();

    static class Account {
        private final AtomicInteger stored;

        Account(AtomicInteger stored) {
            this.stored = stored;
        }

        @DistributedLock(name = "other")
        public CompletableFuture<Integer> withoutCache() {
            return CompletableFuture.completedFuture(1);
        }

        @Cacheable(cacheNames = "balances", key = "1")
        public int balance() {
            return stored.get();
        }

        @CacheEvict(cacheNames = "balances", key = "1")
        @DistributedLock(name = "account:1", waitUpTo = "1s")
        public void credit(Account bean) {
            stored.set(bean.balance() + 1);
        }

        @CacheEvict(cacheNames = "balances", key = "1")
        @DistributedLock(name = "account:1", waitUpTo = "1s")
        public Mono<Integer> creditOnEventLoop(Account bean) {
            int balance = bean.balance();
            return Mono.fromSupplier(() -> stored.getAndSet(balance + 1)).subscribeOn(Schedulers.parallel());
        }

        @CacheEvict(cacheNames = "balances", key = "1")
        @DistributedLock(name = "account:1", waitUpTo = "1s")
        public CompletableFuture<Integer> creditLater(Account bean, CompletableFuture<?> start) {
            int balance = bean.balance();
            return start.thenApply(started -> stored.getAndSet(balance + 1));
        }
    }

    private AnnotationConfigApplicationContext start() {
        var context = new AnnotationConfigApplicationContext();
        context.register(LockAnnotationConfiguration.class, CachingTest.Caching.class);
        context.registerBean(LockClient.class, () -> LockProviders.open(lockUri));
        context.registerBean(
                LettuceConnectionFactory.class,
                () -> new LettuceConnectionFactory(
                        REDIS.published().getHostString(), REDIS.published().getPort()));
        context.registerBean(
                RedisCacheManager.class, () -> RedisCacheManager.create(context.getBean(RedisConnectionFactory.class)));
        context.registerBean(Account.class, () -> new Account(stored));
        context.refresh();
        return context;
    }

    @Test
    void theNextHolderDoesNotReadAValueWhoseEvictionIsDelayed() throws Exception {
        assertNoLostUpdate(holder -> Background.start(Executors.callable(() -> holder.credit(holder))));
    }

    @Test
    void aMonoKeepsItsLockUntilTheEviction() throws Exception {
        assertNoLostUpdate(holder -> holder.creditOnEventLoop(holder).toFuture());
    }

    @Test
    void aFutureKeepsItsLockUntilTheEviction() throws Exception {
        assertNoLostUpdate(holder -> {
            CompletableFuture<Boolean> start = new CompletableFuture<>();
            Future<?> credit = holder.creditLater(holder, start);
            Schedulers.parallel().schedule(() -> start.complete(true));
            return credit;
        });
    }

    @Test
    @DisabledIf(value = "writesOnlyImmediately", disabledReason = "Spring Data Redis 3 has no background writes")
    void aStalledWriteHoldsNoLockThatWasTakenLater() throws Exception {
        Account account = first.getBean(Account.class);
        Cache cache =
                Objects.requireNonNull(first.getBean(RedisCacheManager.class).getCache("owners"));
        operator.clientPause(60_000, ClientPauseMode.WRITE);
        try {
            Mono.fromRunnable(() -> cache.put(1, "shop"))
                    .subscribeOn(Schedulers.parallel())
                    .block();
            assertThat(account.withoutCache()).isCompleted();
        } finally {
            operator.clientUnpause();
        }
    }

    private void assertNoLostUpdate(Function<Account, Future<?>> startCredit) throws Exception {
        Account holder = first.getBean(Account.class);
        Account rival = second.getBean(Account.class);
        holder.balance();
        Wait.until("the balance is cached", () -> operator.exists("balances::1"));
        rival.balance();

        operator.clientPause(60_000, ClientPauseMode.WRITE);
        Future<?> credit = startCredit.apply(holder);
        Wait.until("the eviction is delayed", () -> !operator.info("clients").contains("blocked_clients:0"));
        try {
            rival.credit(rival);
        } catch (LockTimeoutException stillHeld) {
            operator.clientUnpause();
            credit.get();
            rival.credit(rival);
        } finally {
            operator.clientUnpause();
        }
        assertThat(stored).hasValue(2);
    }

    @Test
    @DisabledIf(value = "writesOnlyImmediately", disabledReason = "Spring Data Redis 3 blocks its event loop by itself")
    void anEventLoopDoesNotWaitForItsWrite() throws Exception {
        Cache cache =
                Objects.requireNonNull(first.getBean(RedisCacheManager.class).getCache("owners"));
        LettuceConnectionFactory connections = first.getBean(LettuceConnectionFactory.class);
        ExecutorService loop =
                connections.getRequiredNativeClient().getResources().eventExecutorGroup();
        operator.clientPause(60_000, ClientPauseMode.WRITE);
        try {
            loop.submit(() -> cache.put(1, "shop")).get(20, TimeUnit.SECONDS);
        } finally {
            operator.clientUnpause();
        }
        Wait.until("the owner is cached", () -> operator.exists("owners::1"));
    }

    static boolean writesOnlyImmediately() {
        return !ClassUtils.hasAtLeastOneMethodWithName(RedisCacheWriter.class, "evictIfPresent");
    }
}
