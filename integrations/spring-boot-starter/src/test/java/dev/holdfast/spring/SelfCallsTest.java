package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.internal.method.LockedMethods;
import io.github.resilience4j.timelimiter.annotation.TimeLimiter;
import jakarta.annotation.PostConstruct;
import java.net.URL;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.OverridingClassLoader;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.scheduling.annotation.Scheduled;

/** Tests the refusal of calls on {@code this}, and of time limits that end the lock before the work. */
class SelfCallsTest {
    static class Stock {
        @DistributedLock(name = "'sku:' + #sku")
        public void sell(int sku) {
            CurrentLock.lease("sku:" + sku);
        }

        public void run() {}
    }

    static class Direct extends Stock {
        @Override
        public void run() {
            sell(1);
        }
    }

    static class ThroughHelper extends Stock {
        @Override
        public void run() {
            each();
        }

        private void each() {
            sell(1);
        }
    }

    static class InLambda extends Stock {
        @Override
        public void run() {
            List.of(1).forEach(sku -> sell(sku));
        }
    }

    static class ByReference extends Stock {
        @Override
        public void run() {
            List.of(1).forEach(this::sell);
        }
    }

    static class UnderAnotherLock extends Stock {
        @Override
        @DistributedLock(name = "order")
        public void run() {
            sell(1);
        }
    }

    static class AsReader extends Stock {
        @Override
        @DistributedLock(name = "sku:1", shared = true)
        public void run() {
            sell(1);
        }
    }

    static class AtStartup extends Stock {
        @PostConstruct
        @SuppressWarnings("UnusedMethod")
        private void fill() {
            sell(1);
        }
    }

    abstract static class Template<T> extends Stock {
        abstract T item();

        public abstract void handle(T item);

        @Override
        public void run() {
            handle(item());
        }
    }

    static class Generic extends Template<Integer> {
        @Override
        Integer item() {
            return 1;
        }

        @Override
        @DistributedLock(name = "item")
        public void handle(Integer item) {}
    }

    static class SameLock extends Stock {
        @Override
        @DistributedLock(name = "'sku:' + 1")
        public void run() {
            sell(1);
        }
    }

    static class ConstantLock extends Stock {
        @Override
        @DistributedLock(name = "sku:1")
        public void run() {
            step();
        }

        protected void step() {
            sell(1);
        }
    }

    static class EachElement extends Stock {
        @Override
        @DistributedLock(name = "{1, 2}.!['sku:' + #this]")
        public void run() {
            List.of(1).forEach(this::sell);
        }
    }

    static class Recursive extends Stock {
        private int depth;

        @Override
        @DistributedLock(name = "sku:1")
        public void run() {
            CurrentLock.lease();
            if (depth++ < 2) {
                run();
            }
        }
    }

    static class Injected extends Stock {
        @Autowired
        @Lazy
        Injected self;

        @Override
        public void run() {
            self.sell(1);
            List.of(1).forEach(self::sell);
        }
    }

    static class Provided extends Stock {
        @Autowired
        ObjectProvider<Provided> self;

        @Override
        public void run() {
            self.ifAvailable(bean -> bean.sell(1));
        }
    }

    static class LookedUp extends Stock {
        @Autowired
        ApplicationContext context;

        @Override
        public void run() {
            proxy().sell(1);
        }

        private LookedUp proxy() {
            return context.getBean(LookedUp.class);
        }
    }

    static class FinalCaller extends Stock {
        @Override
        public final void run() {
            sell(1);
        }
    }

    static class Overriding extends Stock {
        @Autowired
        @Lazy
        Overriding self;

        @Override
        public void sell(int sku) {
            super.sell(sku);
        }

        @Override
        public void run() {
            self.sell(1);
        }
    }

    static class WithView extends Stock {
        @Autowired
        LockClient locks;

        @Override
        public void run() {
            withLock(() -> restock());
        }

        @DistributedLock(name = "sku:1")
        public void restock() {}

        private void withLock(Runnable work) {
            Lock lock = locks.asLock(LockRequest.of("sku:1"));
            lock.lock();
            try {
                work.run();
            } finally {
                lock.unlock();
            }
        }
    }

    static class Locks {
        @DistributedLock(name = "#p0")
        public void withLock(String name, Runnable work) {
            work.run();
        }
    }

    @Import(Locks.class)
    static class WithHelper extends Stock {
        @Autowired
        Locks helper;

        @Override
        public void run() {
            helper.withLock("sku:1", () -> sell(1));
        }
    }

    static class Job {
        @Scheduled(cron = "@daily")
        public void run() {
            report();
        }

        @DistributedLock(name = "report", skipIfBusy = true)
        public void report() {}
    }

    static class Printed extends Stock {
        @DistributedLock(name = "token")
        public String getToken() {
            return "t";
        }

        @Override
        public String toString() {
            return getToken();
        }
    }

    static class TimedOut {
        @DistributedLock(name = "a")
        public CompletableFuture<Void> pay(CompletableFuture<Void> work) {
            return work.orTimeout(1, TimeUnit.SECONDS);
        }
    }

    static class TimedRead extends Stock {
        @DistributedLock(name = "a")
        public CompletableFuture<Void> pay(CompletableFuture<Void> read) {
            return read.orTimeout(1, TimeUnit.SECONDS).thenRun(() -> sell(1));
        }

        @Override
        @DistributedLock(name = "a")
        public void sell(int sku) {}
    }

    static class Limited {
        @TimeLimiter(name = "pay")
        @DistributedLock(name = "a")
        public CompletableFuture<Void> pay(CompletableFuture<Void> work) {
            return work;
        }
    }

    @ParameterizedTest
    @ValueSource(
            classes = {
                Direct.class,
                ThroughHelper.class,
                InLambda.class,
                ByReference.class,
                UnderAnotherLock.class,
                AsReader.class,
                AtStartup.class,
                Generic.class
            })
    void aCallOnThisIsRefused(Class<?> bean) {
        assertThat(Startups.refusal(Startups.with(bean))).containsPattern("(run|fill) calls it on this");
    }

    @ParameterizedTest
    @ValueSource(
            classes = {
                SameLock.class,
                ConstantLock.class,
                EachElement.class,
                Recursive.class,
                Injected.class,
                Provided.class,
                LookedUp.class,
                FinalCaller.class,
                Overriding.class,
                WithView.class,
                WithHelper.class,
                Printed.class,
                TimedRead.class
            })
    void aCorrectBeanStartsAndLocks(Class<? extends Stock> bean) {
        Startups.with(bean).run(context -> {
            assertThat(context).hasNotFailed();
            context.getBean(bean).run();
        });
    }

    @Test
    @Tag("full")
    void aCorrectKotlinBeanStartsAndLocks() throws Exception {
        Startups.with(Class.forName("dev.holdfast.spring.KotlinSelfCalls")).run(context -> {
            assertThat(context).hasNotFailed();
            context.getBean(Runnable.class).run();
        });
    }

    @Test
    void aJobIsNotToldToMoveItsLock() {
        assertThat(Startups.refusal(Startups.with(Job.class))).endsWith("to another bean, and call it there");
    }

    @Test
    void aClassWithoutAClassFileStarts() throws Exception {
        ClassLoader withoutFiles = new OverridingClassLoader(getClass().getClassLoader()) {
            @Override
            protected boolean isEligibleForOverriding(String name) {
                return name.startsWith(SelfCallsTest.class.getName());
            }

            @Override
            public @Nullable URL getResource(String name) {
                return null;
            }
        };
        Object bean = BeanUtils.instantiateClass(withoutFiles.loadClass(Direct.class.getName()));
        LockedMethods methods =
                new LockedMethods(new StandardEnvironment(), new DefaultListableBeanFactory(), method -> {});
        assertThat(methods.postProcessBeforeInitialization(bean, "direct")).isSameAs(bean);
    }

    @ParameterizedTest
    @ValueSource(classes = {TimedOut.class, Limited.class})
    void aTimeLimitOnTheMethodIsRefused(Class<?> bean) {
        assertThat(Startups.refusal(Startups.with(bean))).contains(".pay", "while the work goes on", "to the caller");
    }
}
