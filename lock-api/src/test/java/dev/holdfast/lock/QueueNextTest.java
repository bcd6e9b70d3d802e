package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.ScriptedProvider.QueueNextScript;
import dev.holdfast.lock.spi.AcquireResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A release that also puts the client's next waiter into the server's queue. */
@Timeout(120)
class QueueNextTest extends LocalHandoffTestBase {
    private final AtomicInteger steps = new AtomicInteger();

    private LockClient queueing(QueueNextScript queueing) {
        provider.queueing = (memory, from, next, deadline) -> {
            steps.incrementAndGet();
            return queueing.next(memory, from, next, deadline);
        };
        return open();
    }

    @Override
    LockClient failing(Failure failure) {
        return queueing((memory, from, to, deadline) -> {
            throw failure.of(() -> QueueNextScript.inTwoSteps(memory, from, to, deadline));
        });
    }

    @Override
    LockClient working() {
        return queueing(QueueNextScript::inTwoSteps);
    }

    @Test
    void aReleaseQueuesTheNextWaiterBehindOtherClients() throws Exception {
        timed(() -> {
            try (LockClient client = working();
                    LockClient other = other()) {
                Lease held = client.acquire(X);
                CompletableFuture<Lease> next = start(() -> client.acquire(X));
                time.sleep(ms(1));
                CompletableFuture<Lease> others = start(() -> other.acquire(X));
                time.sleep(ms(1));
                assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(held.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
                Lease first = join(others);
                assertThat(other.inspect("x").orElseThrow().waiters().orElseThrow())
                        .hasSize(1);
                assertThat(next).isNotDone();
                first.close();
                Lease second = join(next);
                assertThat(second.token()).isGreaterThan(first.token());
                assertThat(first.token()).isGreaterThan(held.token());
                assertThat(second.release()).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(provider.acquires).hasValue(1);
            }
            assertThat(server.size()).isZero();
        });
    }

    @Test
    void withoutRemoteWaitersTheLockStaysInTheClient() throws Exception {
        timed(() -> {
            List<Integer> order = new ArrayList<>();
            try (LockClient client = working()) {
                List<CompletableFuture<Boolean>> callers = new ArrayList<>();
                for (int i = 0; i < 12; i++) {
                    int number = i;
                    callers.add(start(() -> {
                        client.run(X, lease -> {
                            order.add(number);
                            time.sleep(ms(20));
                        });
                        return true;
                    }));
                    time.sleep(ms(1));
                }
                for (CompletableFuture<Boolean> caller : callers) {
                    join(caller);
                }
            }
            assertThat(order).isSorted().hasSize(12);
            assertThat(steps).hasValue(11);
            assertThat(provider.acquires).hasValue(1);
        });
    }

    @Test
    void aWaiterWithoutAPositionSendsItsOwnRequest() throws Exception {
        timed(() -> {
            try (LockClient client = queueing((memory, from, next, deadline) -> {
                assertThat(from.release(deadline)).isEqualTo(ReleaseOutcome.RELEASED);
                return new AcquireResult.Busy(Duration.ZERO);
            })) {
                Lease held = client.acquire(X);
                CompletableFuture<Lease> next = start(() -> client.acquire(X));
                time.sleep(ms(1));
                assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
                join(next).close();
            }
            assertThat(server.size()).isZero();
        });
    }

    @Test
    void aReleaseThatIsInterruptedAndRepeatedCountsOnce() throws Exception {
        timed(() -> {
            AcquireResult[] first = new AcquireResult[1];
            try (LockClient client = queueing((memory, from, next, deadline) -> {
                if (first[0] == null) {
                    first[0] = QueueNextScript.inTwoSteps(memory, from, next, deadline);
                    throw new InterruptedException();
                }
                return first[0];
            })) {
                Lease held = client.acquire(X);
                CompletableFuture<Lease> next = start(() -> client.acquire(X));
                time.sleep(ms(1));
                assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(Thread.interrupted()).isTrue();
                Lease got = join(next);
                assertThat(got.token()).isEqualTo(held.token() + 1);
                assertThat(got.release()).isEqualTo(ReleaseOutcome.RELEASED);
            }
        });
    }

    /** The next local waiter inherits the position. Without one, the position is left. */
    @Test
    void aWaiterThatGivesUpPassesItsPositionOn() throws Exception {
        timed(() -> {
            try (LockClient client = working();
                    LockClient other = other()) {
                Lease held = client.acquire(X);
                CompletableFuture<Optional<Lease>> brief = start(() -> client.tryAcquire(X.waitUpTo(s(1))));
                time.sleep(ms(1));
                CompletableFuture<Optional<Lease>> longer = start(() -> client.tryAcquire(X.waitUpTo(s(2))));
                CompletableFuture<Lease> others = start(() -> other.acquire(X));
                time.sleep(ms(1));
                held.close();
                Lease kept = join(others);
                assertThat(join(brief)).isEmpty();
                time.sleep(ms(1));
                assertThat(other.inspect("x").orElseThrow().waiters().orElseThrow())
                        .hasSize(1);
                assertThat(join(longer)).isEmpty();
                time.sleep(ms(1));
                assertThat(other.inspect("x").orElseThrow().waiters().orElseThrow())
                        .isEmpty();
                kept.close();
                assertThat(provider.acquires).hasValue(1);
            }
            assertThat(server.size()).isZero();
        });
    }
}
