package dev.holdfast.spring.internal.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.LockConfigurationException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.SpringBootVersion;
import org.springframework.core.OverridingClassLoader;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.objenesis.SpringObjenesis;

/** Starts a cache manager on a copy of Spring Data Redis in which one private field has another name. */
class RenamedFieldsTest {
    public static final class Startup implements Runnable {
        @Override
        public void run() {
            new ImmediateCacheWrites()
                    .postProcessBeforeInitialization(
                            RedisCacheManager.create(new LettuceConnectionFactory()), "caches");
        }
    }

    private static void startRenaming(String field) throws ClassNotFoundException {
        ClassLoader loader = new OverridingClassLoader(RenamedFieldsTest.class.getClassLoader()) {
            @Override
            protected boolean isEligibleForOverriding(String name) {
                return name.startsWith(RedisCacheManager.class.getPackageName())
                        || name.startsWith(ImmediateCacheWrites.class.getPackageName());
            }

            /** A name of the same length leaves the class file valid. */
            @Override
            protected byte[] transformIfNecessary(String name, byte[] bytes) {
                return name.startsWith("dev.holdfast.")
                        ? bytes
                        : new String(bytes, StandardCharsets.ISO_8859_1)
                                .replace(field, "_" + field.substring(1))
                                .getBytes(StandardCharsets.ISO_8859_1);
            }
        };
        BeanUtils.instantiateClass(loader.loadClass(Startup.class.getName()), Runnable.class)
                .run();
    }

    @Test
    void theUnchangedLibraryStarts() {
        assertThatCode(() -> startRenaming("noSuchField")).doesNotThrowAnyException();
    }

    @Test
    void aMockedManagerStarts() {
        Object mock = new SpringObjenesis().newInstance(RedisCacheManager.class);
        assertThat(new ImmediateCacheWrites().postProcessBeforeInitialization(mock, "caches"))
                .isSameAs(mock);
    }

    @ParameterizedTest
    @ValueSource(strings = {"cacheWriter", "asynchronousWrites", "asyncCacheWriter", "statistics"})
    void aRenamedFieldFailsStartupIfWritesCanRunInTheBackground(String field) {
        Throwable failure = catchThrowable(() -> startRenaming(field));
        if (SpringBootVersion.getVersion().startsWith("3.")) {
            assertThat(failure).isNull();
        } else {
            assertThat(failure).isInstanceOf(LockConfigurationException.class).hasMessageContaining("field " + field);
        }
    }
}
