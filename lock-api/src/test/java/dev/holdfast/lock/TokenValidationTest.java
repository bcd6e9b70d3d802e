package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.LockBackend.Observed;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Rule F5: the client refuses a fencing token that is not above those it has already received. */
@Timeout(120)
class TokenValidationTest extends VirtualTimeTestBase {
    private final AtomicLong counter = new AtomicLong();
    private final AtomicLong serverMicros = new AtomicLong(1_800_000_000_000_000L);

    /** Issues tokens as Redis does without durable storage: max(counter + 1, server time in microseconds). */
    private LockClient openWithClockBasedTokens() {
        provider.fencing = Fencing.ORDERED;
        provider.observed = new Observed(provider.declared().toBuilder().needs().build(), List.of());
        provider.hold = granted -> {
            long token = counter.updateAndGet(last -> Math.max(last + 1, serverMicros.get()));
            return new ScriptedProvider.ScriptedHold(granted) {
                @Override
                public OptionalLong token() {
                    return OptionalLong.of(token);
                }
            };
        };
        return open();
    }

    private static long nextToken(LockClient client) throws InterruptedException {
        try (Lease lease = client.acquire(X)) {
            return lease.token();
        }
    }

    @Test
    void clockBasedTokensAreAcceptedAfterTheCounterIsLost() throws Exception {
        timed(() -> {
            try (LockClient client = openWithClockBasedTokens()) {
                long first = nextToken(client);
                assertThat(nextToken(client)).isEqualTo(first + 1);
                counter.set(0);
                serverMicros.addAndGet(1_000_000);
                assertThat(nextToken(client)).isEqualTo(first + 1_000_000);
            }
        });
    }

    @Test
    void aClockBasedTokenIsRefusedOnceIfTheCounterIsLostAndTheClockWentBack() throws Exception {
        timed(() -> {
            try (LockClient client = openWithClockBasedTokens()) {
                long first = nextToken(client);
                counter.set(0);
                serverMicros.addAndGet(-1_000_000);
                assertThatThrownBy(() -> client.acquire(X))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContainingAll("token " + (first - 1_000_000), "has seen " + first);
                assertThat(nextToken(client)).isEqualTo(first - 1_000_000 + 1);
            }
        });
    }
}
