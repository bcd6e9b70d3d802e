package dev.holdfast.lock.internal.engine.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class QuickPollsTest {
    private static final Duration INTERVAL = Duration.ofMillis(100);

    private final QuickPolls polls = new QuickPolls();

    /** Records a refusal, and returns whether the pause is shortened. */
    private boolean refuse(long millis) {
        return polls.pause("x", INTERVAL.toNanos(), INTERVAL, TimeUnit.MILLISECONDS.toNanos(millis))
                < INTERVAL.toNanos();
    }

    private void grant(long millis, int queued) {
        long now = TimeUnit.MILLISECONDS.toNanos(millis);
        polls.recordGrant("x", queued, INTERVAL, now, now);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 24})
    void aLoopLosesItsQuickPollsWhileItLasts(int queued) {
        for (long at = 0; at < 13_000; at += 100) {
            refuse(at);
            assertThat(refuse(at + 10)).as("at %d ms", at).isEqualTo(at < 1600);
            grant(at + 99, queued);
        }
    }

    @Test
    void aBurstKeepsItsQuickPolls() {
        for (int call = 0; call < 40; call++) {
            assertThat(refuse(call * 100L)).as("call %d", call).isTrue();
            grant(call * 100L + 99, Math.min(call, 40 - call));
        }
    }

    @Test
    void theTimeAfterACallerGaveUpDoesNotCount() {
        for (long at = 0; at < 20_000; at += 2000) {
            assertThat(refuse(at)).isTrue();
            assertThat(refuse(at + 10)).isTrue();
            grant(at + 2000, 0);
        }
    }
}
