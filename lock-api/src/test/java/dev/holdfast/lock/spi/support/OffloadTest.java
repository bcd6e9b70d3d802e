package dev.holdfast.lock.spi.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.SystemTime;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Calls the path of virtual threads directly, because the tests also run on Java 17. */
@Timeout(120)
class OffloadTest {
    private final SystemTime time = new SystemTime();
    private final Thread caller = Thread.currentThread();

    @AfterEach
    void close() {
        time.close();
    }

    @Test
    void platformThreadRunsTheActionItself() {
        assertThat(Offload.get(time, Thread::currentThread)).isSameAs(caller);
    }

    @Test
    void interruptedCallerGetsTheResultAndKeepsItsFlag() {
        caller.interrupt();
        String result = Offload.getInBackground(time, () -> "sent");

        assertThat(Thread.interrupted()).isTrue();
        assertThat(result).isEqualTo("sent");
    }

    @Test
    void failureReachesTheCallerUnwrapped() {
        RuntimeException failure = new IllegalArgumentException();

        assertThatThrownBy(() -> Offload.getInBackground(time, () -> {
                    throw failure;
                }))
                .isSameAs(failure);
    }

    @Test
    void callerRunsTheActionIfNoThreadDoes() {
        FailingTime refusing = new FailingTime(time);
        refusing.refusesTasks = true;
        assertThat(Offload.getInBackground(refusing, Thread::currentThread)).isSameAs(caller);

        time.close();
        assertThat(Offload.getInBackground(time, Thread::currentThread)).isSameAs(caller);
    }
}
