package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.spring.shop.Shop;
import jakarta.annotation.PostConstruct;
import jakarta.annotation.PreDestroy;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.beans.factory.BeanNameAware;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.Environment;

/** Compares the errors at startup with the annotated methods that Spring really calls without their lock. */
@Isolated("other applications log to the same logger, and reset it")
class UnproxiedCallbacksTest {
    private static final Set<String> UNLOCKED = ConcurrentHashMap.newKeySet();
    private static final Set<String> LOCKED = ConcurrentHashMap.newKeySet();

    public static class Recorder {
        void record(String method) {
            try {
                CurrentLock.lease();
                LOCKED.add(getClass().getSimpleName() + "." + method);
            } catch (IllegalStateException noLock) {
                UNLOCKED.add(getClass().getSimpleName() + "." + method);
            }
        }
    }

    public static class Annotated extends Recorder {
        @PostConstruct
        @DistributedLock(name = "a")
        public void warmUp() {
            record("warmUp");
        }

        @PreDestroy
        @DistributedLock(name = "a")
        public void flush() {
            record("flush");
        }

        @Autowired
        @DistributedLock(name = "a")
        public void inject(Environment environment) {
            record("inject");
        }

        @Value("${holdfast.uri}")
        @DistributedLock(name = "a")
        public void configure(String uri) {
            record("configure");
        }

        @EventListener(ContextRefreshedEvent.class)
        @DistributedLock(name = "a")
        public void refreshed() {
            record("refreshed");
        }
    }

    public static class Implementing extends Recorder
            implements InitializingBean, DisposableBean, BeanNameAware, SmartInitializingSingleton {
        @Override
        @DistributedLock(name = "a")
        public void afterPropertiesSet() {
            record("afterPropertiesSet");
        }

        @Override
        @DistributedLock(name = "a")
        public void destroy() {
            record("destroy");
        }

        @Override
        @DistributedLock(name = "a")
        public void setBeanName(String name) {
            record("setBeanName");
        }

        @Override
        @DistributedLock(name = "a")
        public void afterSingletonsInstantiated() {
            record("afterSingletonsInstantiated");
        }
    }

    public interface Orders extends BeanNameAware {
        void place();
    }

    public static class OwnInterface extends Recorder implements Orders {
        @Override
        public void setBeanName(String name) {}

        @Override
        @DistributedLock(name = "a")
        public void place() {}
    }

    public static class Closing extends Recorder implements AutoCloseable {
        @Override
        @DistributedLock(name = "a")
        public void close() {
            record("close");
        }
    }

    public static class Named extends Recorder {

        @DistributedLock(name = "a")
        public void open() {
            record("open");
        }

        @DistributedLock(name = "a")
        public void stop() {
            record("stop");
        }

        @DistributedLock(name = "a")
        public void close() {
            record("close");
        }
    }

    public static class Inferred extends Recorder {

        @DistributedLock(name = "a")
        public void shutdown() {
            record("shutdown");
        }

        @DistributedLock(name = "a")
        public void close(int account) {
            record("close");
        }
    }

    static class Factory {
        @Bean(initMethod = "open", destroyMethod = "stop")
        Named named() {
            return new Named();
        }

        @Bean
        Inferred inferred() {
            return new Inferred();
        }
    }

    @Test
    void eachUnlockedCallbackLogsOneError() {
        List<String> errors = new CopyOnWriteArrayList<>();
        Logger logger = Logger.getLogger("dev.holdfast.spring");
        logger.setFilter(entry -> !entry.getLevel().equals(Level.SEVERE) || !errors.add(entry.getMessage()));
        try {
            new ApplicationContextRunner()
                    .withClassLoader(new FilteredClassLoader(Shop.BOOT3_ACTUATOR))
                    .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
                    .withPropertyValues("holdfast.uri=memory:")
                    .withUserConfiguration(
                            Annotated.class, Implementing.class, OwnInterface.class, Closing.class, Factory.class)
                    .withBean("second", Annotated.class)
                    .run(context -> assertThat(context).hasNotFailed());
        } finally {
            logger.setFilter(null);
        }
        assertThat(LOCKED).containsOnly("Annotated.refreshed", "Implementing.afterSingletonsInstantiated");
        assertThat(errors).hasSize(11).allMatch(error -> error.contains("another bean"));
        assertThat(errors.stream().map(error -> error.replaceAll(".*?\\$(\\w+\\.\\w+).*", "$1")))
                .containsExactlyInAnyOrderElementsOf(UNLOCKED);
    }
}
