package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.FileInputStream;
import java.io.InputStream;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.http.ResponseEntity;
import org.springframework.web.context.request.async.DeferredResult;
import org.springframework.web.context.request.async.WebAsyncTask;
import org.springframework.web.servlet.mvc.method.annotation.ResponseBodyEmitter;
import org.springframework.web.servlet.mvc.method.annotation.SseEmitter;
import org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody;

/** Startup refuses a method whose result or cache would do its work after the release. */
class LateWorkTest {
    abstract static class Returning<T> {
        @DistributedLock(name = "x")
        public T download(Supplier<T> work) {
            return work.get();
        }
    }

    static class Bytes extends Returning<InputStream> {}

    static class File extends Returning<FileInputStream> {}

    static class Rows extends Returning<Stream<String>> {}

    static class Numbers extends Returning<IntStream> {}

    static class Task extends Returning<Callable<String>> {}

    static class WebTask extends Returning<WebAsyncTask<String>> {}

    static class Deferred extends Returning<DeferredResult<String>> {}

    static class Emitter extends Returning<ResponseBodyEmitter> {}

    static class Events extends Returning<ResponseEntity<? extends SseEmitter>> {}

    static class Body extends Returning<StreamingResponseBody> {}

    static class Response {
        @DistributedLock(name = "x")
        public ResponseEntity<StreamingResponseBody> download() {
            return ResponseEntity.ok(out -> out.write(1));
        }
    }

    static class Finished extends Returning<ResponseEntity<List<String>>> {}

    static class Unknown extends Returning<ResponseEntity<?>> {}

    static class Buffered extends Returning<ByteArrayInputStream> {}

    static Stream<Class<?>> late() {
        return Stream.of(
                Bytes.class,
                File.class,
                Rows.class,
                Numbers.class,
                Task.class,
                WebTask.class,
                Deferred.class,
                Emitter.class,
                Events.class,
                Body.class,
                Response.class);
    }

    @ParameterizedTest
    @MethodSource("late")
    void aResultThatWorksLaterIsRefused(Class<?> bean) {
        assertThat(Startups.refusal(Startups.with(bean)))
                .contains("download", "would run after the lock is released", "return the finished value");
    }

    @Test
    void aFinishedResultIsAccepted() {
        Startups.with(Finished.class, Unknown.class, Buffered.class)
                .run(context -> assertThat(context).hasNotFailed());
    }

    @EnableCaching
    static class CacheInside {}

    @EnableCaching(order = 0)
    static class CacheOutside {}

    static class Evicting {
        @CacheEvict("stock")
        @DistributedLock(name = "x")
        public void sell(int sku) {}
    }

    static class Putting {
        @CachePut("stock")
        @DistributedLock(name = "x")
        public int sell(int sku) {
            return sku;
        }
    }

    static class Reading {
        @Cacheable("stock")
        @DistributedLock(name = "x")
        public int load(int sku) {
            return sku;
        }

        @CacheEvict("stock")
        public void forget(int sku) {}
    }

    @ParameterizedTest
    @ValueSource(classes = {Evicting.class, Putting.class})
    void aWriterNeedsItsCacheInsideTheLock(Class<?> writer) {
        assertThat(Startups.refusal(Startups.with(ConcurrentMapCacheManager.class, CacheOutside.class, writer)))
                .contains("sell", "remove the order of @EnableCaching");
        Startups.with(ConcurrentMapCacheManager.class, CacheInside.class, writer)
                .run(context -> assertThat(context).hasNotFailed());
    }

    @Test
    void aReaderMayHaveItsCacheOutsideTheLock() {
        Startups.with(ConcurrentMapCacheManager.class, CacheOutside.class, Reading.class)
                .run(context -> assertThat(context).hasNotFailed());
    }
}
