package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockUnavailableException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;

/** Tests Spring Framework's {@code @Retryable} with skipIfBusy and holdAtLeast. */
class RetriedJobTest {
    private final List<Long> attempts = new ArrayList<>();
    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withUserConfiguration(LockAnnotationConfiguration.class, Retries.class)
            .withBean(LockClient.class, new PausableClock()::openClient);

    @EnableResilientMethods
    static class Retries {}

    @Retryable(delay = 1)
    @Retention(RetentionPolicy.RUNTIME)
    @interface Retried {}

    static class Job {
        @DistributedLock(name = "job", skipIfBusy = true, holdAtLeast = "20s", maxHold = "50m")
        public void run(Runnable work) {
            work.run();
        }
    }

    static class OnMethod extends Job {
        @Override
        @Retryable(delay = 1)
        public void run(Runnable work) {
            work.run();
        }
    }

    static class OnOverriddenMethod extends OnMethod {
        @Override
        public void run(Runnable work) {
            work.run();
        }
    }

    @Retryable(delay = 1)
    static class OnClass extends Job {}

    @Retried
    static class Composed extends Job {}

    static class NeverSkipped {
        @Retryable(includes = LockUnavailableException.class)
        @DistributedLock(name = "outage", skipIfBusy = true, holdAtLeast = "20s")
        public void afterAnOutage() {}

        @Retryable(delay = 5000)
        @DistributedLock(name = "late", skipIfBusy = true, holdAtLeast = "1s")
        public void afterTheHold() {}
    }

    static class Reports {
        @Retryable(delay = 1)
        public void send(Runnable work) {
            work.run();
        }
    }

    @Retryable(delay = 1)
    static class OtherAttributes {
        @DistributedLock(name = "skips", skipIfBusy = true)
        public void withoutMinimumHold(Runnable work) {
            work.run();
        }

        @DistributedLock(name = "waits", holdAtLeast = "10ms")
        public void withoutSkipping(Runnable work) {
            work.run();
        }
    }

    @ParameterizedTest
    @ValueSource(classes = {OnMethod.class, OnOverriddenMethod.class, OnClass.class, Composed.class})
    void aRetryThatWouldBeSkippedIsRefused(Class<? extends Job> type) {
        assertThat(Startups.refusal(application.withBean(type))).contains(".run", "holdAtLeast", "another bean");
    }

    @Test
    void theCalledBeanRetriesUnderOneLeaseAndThrows() {
        application.withBean(Job.class).withBean(Reports.class).run(context -> {
            Reports reports = context.getBean(Reports.class);
            assertThatThrownBy(() -> context.getBean(Job.class).run(() -> reports.send(this::fail)))
                    .isInstanceOf(ArithmeticException.class);
            assertThat(attempts).hasSize(4).containsOnly(attempts.get(0));
        });
    }

    @Test
    void acceptsRetriesThatRun() {
        application.withBean(OtherAttributes.class).withBean(NeverSkipped.class).run(context -> {
            OtherAttributes jobs = context.getBean(OtherAttributes.class);
            assertThatThrownBy(() -> jobs.withoutMinimumHold(this::fail)).isInstanceOf(ArithmeticException.class);
            assertThatThrownBy(() -> jobs.withoutSkipping(this::fail)).isInstanceOf(ArithmeticException.class);
            assertThat(attempts).hasSize(8);
        });
    }

    private void fail() {
        attempts.add(CurrentLock.lease().token());
        throw new ArithmeticException();
    }
}
