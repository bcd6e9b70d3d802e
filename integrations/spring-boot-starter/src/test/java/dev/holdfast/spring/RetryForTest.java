package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import reactor.core.publisher.Mono;

/** Tests the attribute {@code retryFor}. {@link TicksTest} covers a blocking job. */
class RetryForTest {
    private final MemoryServer.Link link = MemoryServer.create().link();
    private final ApplicationContextRunner runner = new ApplicationContextRunner()
            .withUserConfiguration(LockAnnotationConfiguration.class)
            .withBean(
                    LockClient.class,
                    () -> LockClient.open(
                            MemoryLockProvider.on(link), LockOptions.parse("memory:?operation-timeout=200ms")));

    static class Job {
        @DistributedLock(name = "#p0", skipIfBusy = true, retryFor = "${retry:1m}", waitUpTo = "${wait:}")
        public Mono<String> run(List<String> names) {
            return Mono.just("ran");
        }
    }

    static class WithPermits {
        @DistributedLock(name = "job", skipIfBusy = true, retryFor = "10s", permits = 2)
        public void run() {}
    }

    static class WithTwoNames {
        @DistributedLock(
                name = {"a", "b"},
                skipIfBusy = true,
                retryFor = "10s")
        public void run() {}
    }

    @Test
    void aReactiveMethodRetries() {
        runner.withBean(Job.class).run(context -> {
            link.dropNextReply();
            assertThat(context.getBean(Job.class).run(List.of("a")).block()).isEqualTo("ran");
        });
    }

    @Test
    void severalNamesFromAnExpressionFailTheCall() {
        runner.withBean(Job.class)
                .run(context -> assertThatThrownBy(() -> context.getBean(Job.class)
                                .run(List.of("a", "b"))
                                .block())
                        .hasMessageContaining("retryFor needs one name"));
    }

    @Test
    void otherMistakesFailAtStartup() {
        assertRefused(runner.withBean(Job.class).withPropertyValues("wait=5s"), "calls that do not wait");
        assertRefused(runner.withBean(Job.class).withPropertyValues("retry=10"), "retryFor needs a unit");
        assertRefused(runner.withBean(WithPermits.class), "retryFor does not support permits");
        assertRefused(runner.withBean(WithTwoNames.class), "retryFor needs one name");
    }

    private static void assertRefused(ApplicationContextRunner application, String message) {
        application.run(context -> assertThat(context).getFailure().hasStackTraceContaining(message));
    }
}
