package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.testing.Background;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.context.runner.ContextConsumer;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.ApplicationContext;

/** Tests the advice of docs/spring-boot.md on caching, with an account whose writers read its cached balance. */
class CachingTest {
    private final AtomicInteger stored = new AtomicInteger();
    private final AtomicInteger loads = new AtomicInteger();

    @EnableCaching
    static class Caching {}

    static class Account {
        private final CachingTest database;

        Account(CachingTest database) {
            this.database = database;
        }

        @Cacheable(cacheNames = "balances", key = "#p0")
        @DistributedLock(name = "'account:' + #p0", waitUpTo = "${wait:1m}")
        public int balance(int id) {
            database.loads.incrementAndGet();
            return database.stored.get();
        }

        @CacheEvict(cacheNames = "balances", key = "#p0")
        @DistributedLock(name = "'account:' + #p0", waitUpTo = "1m")
        public void credit(int id, Account bean) {
            database.stored.set(bean.balance(id) + 1);
        }
    }

    static class Reader {
        private final Account account;

        Reader(Account account) {
            this.account = account;
        }

        @Cacheable(cacheNames = "balances", key = "#p0", unless = "true")
        public int balance(int id, Runnable afterTheRelease) {
            int balance = account.balance(id);
            afterTheRelease.run();
            return balance;
        }
    }

    private void run(ContextConsumer<ApplicationContext> test, String... properties) {
        new ApplicationContextRunner()
                .withUserConfiguration(LockAnnotationConfiguration.class, Caching.class)
                .withPropertyValues(properties)
                .withBean(LockClient.class, new PausableClock()::openClient)
                .withBean(ConcurrentMapCacheManager.class)
                .withBean(Account.class, this)
                .withBean(Reader.class)
                .run(test);
    }

    private static void together(int threads, Runnable call) {
        Stream.generate(() -> Background.start(Executors.callable(call)))
                .limit(threads)
                .toList()
                .forEach(CompletableFuture::join);
    }

    @Test
    void creditsThatReadTheCacheAreAllKept() {
        run(context -> {
            Account account = context.getBean(Account.class);
            together(40, () -> {
                for (int i = 0; i < 10; i++) {
                    account.credit(7, account);
                }
            });
            assertThat(stored).hasValue(400);
        });
    }

    @Test
    void callersThatMissTogetherLoadOnce() {
        run(context -> {
            together(40, () -> context.getBean(Reader.class).balance(7, () -> {}));
            assertThat(loads).hasValue(1);
        });
    }

    @Test
    void onlyTheReaderSparesAHitTheWait() {
        run(
                context -> {
                    Account account = context.getBean(Account.class);
                    account.balance(7);
                    try (Lease busy = context.getBean(LockClient.class).acquire(LockRequest.of("account:7"))) {
                        assertThatThrownBy(() -> account.balance(7)).isInstanceOf(LockTimeoutException.class);
                        assertThat(context.getBean(Reader.class).balance(7, () -> {}))
                                .isZero();
                    }
                },
                "wait=0");
    }

    @Test
    void readerDoesNotRestoreAnEvictedValue() {
        run(context -> {
            Account account = context.getBean(Account.class);
            context.getBean(Reader.class).balance(7, () -> account.credit(7, account));
            account.credit(7, account);
            assertThat(stored).hasValue(2);
        });
    }
}
