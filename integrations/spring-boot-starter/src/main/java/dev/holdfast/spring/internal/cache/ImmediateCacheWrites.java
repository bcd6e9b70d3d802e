package dev.holdfast.spring.internal.cache;

import dev.holdfast.lock.LockConfigurationException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.beans.InvalidPropertyException;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.data.redis.cache.CacheStatisticsCollector;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.util.ClassUtils;
import reactor.core.scheduler.Schedulers;

/**
 * Makes the caches of a {@link RedisCacheManager} wait for their writes and evictions, on every thread that may block. Those
 * of other threads become {@link BackgroundWrites}.
 *
 * <p>With Lettuce, Spring Data Redis 4 writes in the background. An eviction can then reach Redis after the release, and
 * the next holder reads the old value. A manager offers no way to replace its writer, and the writer none to copy its
 * settings, so this class sets their fields.
 */
public final class ImmediateCacheWrites implements BeanPostProcessor {
    private static final String WRITER = "cacheWriter";
    private static final String IN_BACKGROUND = "asynchronousWrites";
    private static final String BACKGROUND_WRITER = "asyncCacheWriter";
    private static final String STATISTICS = "statistics";
    private static final Set<String> CHANGING = Set.of("put", "evict", "evictIfPresent", "clear", "invalidate");
    private static final String NETTY_THREAD = "FastThreadLocalThread";

    /** Spring Data Redis 3 lacks this public type, and always waits. */
    private static final boolean CAN_WRITE_IN_BACKGROUND = ClassUtils.isPresent(
            RedisCacheWriter.class.getName() + "$RedisCacheWriterConfigurer", RedisCacheWriter.class.getClassLoader());

    /** Runs before the manager creates its caches, which each keep the writer. */
    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof RedisCacheManager && CAN_WRITE_IN_BACKGROUND) {
            try {
                replaceWriter(new DirectFieldAccessor(bean));
            } catch (InvalidPropertyException changed) {
                throw new LockConfigurationException(
                        "Cannot make the cache manager " + name + " wait for Redis",
                        List.of("this version of Spring Data Redis lacks the field " + changed.getPropertyName()
                                + ", so an eviction could reach Redis after the lock's release; use Spring Data Redis"
                                + " 4.1"));
            }
        }
        return bean;
    }

    private static void replaceWriter(DirectFieldAccessor manager) {
        // A mock has no writer, and an application's own writer has other fields.
        if (!(manager.getPropertyValue(WRITER) instanceof RedisCacheWriter writer)
                || !writer.getClass().getName().startsWith("org.springframework.data.redis.")) {
            return;
        }
        DirectFieldAccessor fields = new DirectFieldAccessor(writer);
        if (writer.supportsAsyncRetrieve() && (Boolean) read(fields, IN_BACKGROUND)) {
            RedisCacheWriter immediate =
                    writer.withStatisticsCollector((CacheStatisticsCollector) read(fields, STATISTICS));
            new DirectFieldAccessor(immediate).setPropertyValue(IN_BACKGROUND, false);
            trackWrites(fields);
            manager.setPropertyValue(WRITER, chooseByThread(immediate, writer));
        }
    }

    private static Object read(DirectFieldAccessor fields, String name) {
        return Objects.requireNonNull(fields.getPropertyValue(name));
    }

    private static Object chooseByThread(RedisCacheWriter immediate, RedisCacheWriter background) {
        return Proxy.newProxyInstance(
                RedisCacheWriter.class.getClassLoader(),
                new Class<?>[] {RedisCacheWriter.class},
                (proxy, method, arguments) -> {
                    boolean mayBlock = !isOnEventLoop();
                    if (mayBlock && CHANGING.contains(method.getName())) {
                        // The two writers have separate connections, so an older value could overtake this eviction.
                        BackgroundWrites.awaitAll();
                    }
                    return AopUtils.invokeJoinpointUsingReflection(
                            mayBlock ? immediate : background, method, arguments);
                });
    }

    private static void trackWrites(DirectFieldAccessor writer) {
        Object sender = read(writer, BACKGROUND_WRITER);
        Class<?> type = Objects.requireNonNull(writer.getPropertyType(BACKGROUND_WRITER));
        InvocationHandler tracking = (proxy, method, arguments) -> {
            Object result = AopUtils.invokeJoinpointUsingReflection(sender, method, arguments);
            if (result instanceof CompletableFuture<?> write
                    && !method.getName().equals("retrieve")) {
                BackgroundWrites.add(write);
            }
            return result;
        };
        writer.setPropertyValue(
                BACKGROUND_WRITER, Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, tracking));
    }

    /** Lettuce's event loop, on which a reactive method's cache miss continues, would wait for itself. */
    private static boolean isOnEventLoop() {
        return Schedulers.isInNonBlockingThread()
                || Thread.currentThread().getClass().getSimpleName().equals(NETTY_THREAD);
    }
}
