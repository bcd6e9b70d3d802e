package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.BackendException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** X9: the limit that lets a server recover harms no other call. The TCK checks the recovery itself. */
@Timeout(60)
class OverloadTest extends VirtualTimeTestBase {
    private final AtomicInteger names = new AtomicInteger();

    private CompletableFuture<Boolean> startCall(LockClient client, String name, Duration wait) {
        return start(() -> {
            try {
                return client.tryRun(LockRequest.of(name).waitUpTo(wait), lease -> {});
            } catch (LockUnavailableException e) {
                return false;
            }
        });
    }

    private List<CompletableFuture<Boolean>> startCalls(LockClient client, String prefix, int count, Duration wait) {
        List<CompletableFuture<Boolean>> calls = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            calls.add(startCall(client, prefix + names.incrementAndGet(), wait));
        }
        return calls;
    }

    /** Lets the requests for names that begin with "hung" time out. */
    private void hangSomeNames() {
        ScriptedProvider.Acquire hang = (backend, attempt, deadline) -> {
            if (attempt.name().startsWith("hung")) {
                time.await(new CompletableFuture<>(), deadline);
                throw new BackendException(BackendException.Kind.UNCLEAR, "timed out", null);
            }
            return null;
        };
        provider.acquire = hang;
        provider.beforeAbandon = hang;
    }

    /** Stalls the link until the limit has dropped, and leaves it stalled. */
    private void reduceLimit(LockClient client) throws InterruptedException {
        link.hold();
        for (CompletableFuture<Boolean> call : startCalls(client, "n", 5, Duration.ZERO)) {
            assertThat(join(call)).isFalse();
        }
    }

    private void assertRareCallsAreInstant(LockClient client) throws InterruptedException {
        for (int i = 0; i < 5; i++) {
            time.sleep(ms(4700));
            long from = time.nanoTime();
            client.acquire(X).close();
            assertThat(since(from)).isZero();
        }
    }

    @Test
    void aHungShardSlowsNoCallForAnother() throws Exception {
        hangSomeNames();
        provider.shardOf = name -> name.startsWith("hung");
        timed(() -> {
            LockClient client = open();
            startCalls(client, "hung", 20, s(30));
            assertRareCallsAreInstant(client);
        });
    }

    @Test
    void blockedLocksSlowNoCallForAnother() throws Exception {
        hangSomeNames();
        timed(() -> {
            LockClient client = open();
            startCalls(client, "hung", 5, s(30));
            assertRareCallsAreInstant(client);
        });
    }

    @Test
    void aSilentServerGetsFewAcquires() throws Exception {
        timed(() -> {
            LockClient client = open();
            reduceLimit(client);
            provider.acquires.set(0);
            startCalls(client, "n", 50, s(10));
            time.sleep(ms(9900));
            assertThat(provider.acquires).hasValueLessThanOrEqualTo(12);
        });
    }

    @Test
    void theCallersThatWaitedSucceedSoonAfterTheOutage() throws Exception {
        timed(() -> {
            LockClient client = open();
            reduceLimit(client);
            List<CompletableFuture<Boolean>> calls = startCalls(client, "n", 500, s(60));
            time.sleep(s(5));
            link.mend();
            time.sleep(s(1));
            assertThat(calls).allMatch(call -> call.getNow(false));
        });
    }

    @Test
    void aBurstWithShortWaitsSucceedsRightAfterTheOutage() throws Exception {
        timed(() -> {
            LockClient client = open();
            reduceLimit(client);
            link.mend();
            link.delay(ms(40));
            List<CompletableFuture<Boolean>> calls = startCalls(client, "n", 100, ms(300));
            time.sleep(s(1));
            assertThat(calls).allMatch(call -> call.getNow(false));
        });
    }

    @Test
    void aNetworkThatHasBecomeSlowDoesNotKeepTheLimitLow() throws Exception {
        timed(() -> {
            LockClient client = open();
            reduceLimit(client);
            link.mend();
            client.acquire(X).close();
            link.delay(ms(400));
            List<CompletableFuture<Boolean>> calls = List.of();
            for (int second = 0; second < 40; second++) {
                calls = startCalls(client, "n", 20, Duration.ZERO);
                time.sleep(s(1));
            }
            time.sleep(s(2));
            assertThat(calls).allMatch(call -> call.getNow(false));
        });
    }

    @Test
    void anIdleClientForgetsAnOverload() throws Exception {
        timed(() -> {
            LockClient client = open();
            reduceLimit(client);
            link.mend();
            time.sleep(s(1));
            link.delay(ms(100));
            List<CompletableFuture<Boolean>> calls = startCalls(client, "n", 100, ms(250));
            time.sleep(s(1));
            assertThat(calls).allMatch(call -> call.getNow(false));
        });
    }

    @Test
    void closingWakesTheCallersThatWaitForTheLimit() throws Exception {
        timed(() -> {
            LockClient client = open();
            reduceLimit(client);
            startCalls(client, "n", 1, s(60));
            time.sleep(ms(1));
            CompletableFuture<Boolean> waiting = startCall(client, "waiting", s(60));
            time.sleep(ms(1));
            var unused = start(() -> {
                client.close();
                return true;
            });
            time.sleep(ms(1));
            assertThat(waiting).isCompletedExceptionally();
        });
    }

    @Test
    void aLoneLateGrantIsUndoneSoon() throws Exception {
        timed(() -> {
            LockClient client = open();
            link.delayNextRequest();
            assertThat(join(startCall(client, X.name(), Duration.ZERO))).isFalse();
            time.sleep(s(14));
            link.deliver();
            assertThat(other().tryAcquire(X)).as("the late grant").isEmpty();
            assertThat(other().tryAcquire(X.waitUpTo(ms(1100)))).isPresent();
        });
    }

    @Test
    void manyCleanupsAreRepeatedEverMoreRarelyUntilTheLeaseEnds() throws Exception {
        timed(() -> {
            LockClient client = open();
            for (int i = 0; i < 20; i++) {
                link.delayNextRequest();
                var unused = startCall(client, "n" + i, Duration.ZERO);
                time.sleep(ms(1));
            }
            time.sleep(s(31));
            link.deliver();
            assertThat(server.size()).as("the late grants").isPositive();
            time.sleep(s(1));
            assertThat(server.size()).isZero();
            assertThat(provider.abandoned).hasValueLessThan(20 * 15);
        });
    }
}
