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

    private void grant(long millis, boolean backlog) {
        polls.recordGrant("x", backlog, INTERVAL, TimeUnit.MILLISECONDS.toNanos(millis));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void onlyAClientWithABacklogRegainsItsQuickPollsWhileItKeepsWaiting(boolean backlog) {
        for (long at = 0; at < 13_000; at += 100) {
            refuse(at);
            assertThat(refuse(at + 10)).as("at %d ms", at).isEqualTo(at < 1600 || (backlog && at >= 11_600));
            grant(at + 99, backlog);
        }
    }

    @Test
    void theTimeAfterACallerGaveUpDoesNotCount() {
        for (long at = 0; at < 20_000; at += 2000) {
            assertThat(refuse(at)).isTrue();
            assertThat(refuse(at + 10)).isTrue();
            grant(at + 2000, false);
        }
    }
}
