package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import jakarta.annotation.PostConstruct;
import jakarta.annotation.PreDestroy;
import java.util.ArrayList;
import java.util.List;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.BeanNameAware;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.EnableAspectJAutoProxy;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.Ordered;
import org.springframework.core.env.Environment;

/** Tests the refusal of annotated methods that Spring would call without a proxy. */
class UnproxiedMethodsTest {
    static class Constructed {
        @PostConstruct
        @DistributedLock(name = "a")
        public void warmUp() {}
    }

    static class Destroyed {
        @PreDestroy
        @DistributedLock(name = "a")
        public void flush() {}
    }

    static class Injecting {
        @Autowired
        @DistributedLock(name = "a")
        public void inject(Environment environment) {}
    }

    static class Initializing implements InitializingBean {
        @Override
        @DistributedLock(name = "a")
        public void afterPropertiesSet() {}
    }

    static class Disposing implements DisposableBean {
        @Override
        @DistributedLock(name = "a")
        public void destroy() {}
    }

    static class Aware implements BeanNameAware {
        @Override
        @DistributedLock(name = "a")
        public void setBeanName(String name) {}
    }

    static class Closing implements AutoCloseable {
        @Override
        @DistributedLock(name = "a")
        public void close() {}
    }

    static class Resource {
        @DistributedLock(name = "a")
        public void open() {}

        @DistributedLock(name = "a")
        public void shutdown() {}
    }

    static class WithInitMethod {
        @Bean(initMethod = "open", destroyMethod = "")
        Resource resource() {
            return new Resource();
        }
    }

    static class WithDestroyMethod {
        @Bean(destroyMethod = "open")
        Resource resource() {
            return new Resource();
        }
    }

    static class WithInferredMethod {
        @Bean
        Resource resource() {
            return new Resource();
        }
    }

    @EnableAspectJAutoProxy(proxyTargetClass = true)
    static class ThroughProxy implements SmartInitializingSingleton, BeanNameAware {
        final List<String> locked = new ArrayList<>();

        public List<String> locked() {
            return locked;
        }

        @Override
        public void setBeanName(String name) {}

        @Override
        @DistributedLock(name = "singletons")
        public void afterSingletonsInstantiated() {
            locked.add(CurrentLock.lease().name());
        }

        @EventListener(ContextRefreshedEvent.class)
        @DistributedLock(name = "refreshed")
        public void refreshed() {
            locked.add(CurrentLock.lease().name());
        }

        @DistributedLock(name = "a")
        public void close(int account) {}
    }

    static class Needed {
        @DistributedLock(name = "a")
        public String run() {
            return CurrentLock.lease().name();
        }
    }

    static class Processor implements BeanPostProcessor, Ordered {
        Processor(Needed needed) {}

        @Override
        public int getOrder() {
            return 0;
        }
    }

    static class LazyProcessor extends Processor {
        LazyProcessor(@Lazy Needed needed) {
            super(needed);
        }
    }

    @Aspect
    @EnableAspectJAutoProxy
    static class Advice extends Needed {}

    @ParameterizedTest
    @ValueSource(
            classes = {
                Constructed.class,
                Destroyed.class,
                Injecting.class,
                Initializing.class,
                Disposing.class,
                Aware.class,
                Closing.class,
                WithInitMethod.class,
                WithDestroyMethod.class,
                WithInferredMethod.class
            })
    void aLifecycleCallbackIsRefused(Class<?> bean) {
        assertThat(Startups.refusal(Startups.with(bean))).contains("without the lock", "another bean");
    }

    @Test
    void callbacksThroughTheProxyAreLocked() {
        Startups.with(ThroughProxy.class)
                .run(context -> assertThat(context.getBean(ThroughProxy.class).locked())
                        .containsExactly("singletons", "refreshed"));
    }

    @Test
    void aBeanWithoutAProxyIsRefused() {
        assertThat(Startups.refusal(Startups.with(Advice.class))).contains("no proxy");
        assertThat(Startups.refusal(Startups.with(Needed.class, Processor.class)))
                .contains("no proxy", "@Lazy");
        Startups.with(Needed.class, LazyProcessor.class)
                .run(context -> assertThat(context.getBean(Needed.class).run()).isEqualTo("a"));
    }

    /** Spring's test support registers a mock in this way. */
    @Test
    void aRegisteredSingletonStarts() {
        Startups.with()
                .withInitializer(context -> context.getBeanFactory().registerSingleton("mock", new Needed()))
                .run(context -> assertThat(context).hasNotFailed());
    }
}
