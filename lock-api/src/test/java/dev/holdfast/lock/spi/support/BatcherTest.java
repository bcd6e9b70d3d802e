package dev.holdfast.lock.spi.support;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class BatcherTest {
    private final VirtualTime time = new VirtualTime();
    private final FailingTime failing = new FailingTime(time);
    private final List<String> sent = new CopyOnWriteArrayList<>();

    /** Responds after 10 ms, except to "hang"; rejects "bad"; throws on "bug". */
    private final Batcher<String, String> batcher = new Batcher<>(failing, 1, 3, (batch, mayBlock) -> {
        sent.add(time.nanoTime() / 1_000_000 + " ms "
                + batch.stream().map(Batcher.Call::request).toList() + (mayBlock ? " direct" : ""));
        for (Batcher.Call<String, String> call : batch) {
            switch (call.request()) {
                case "hang" -> {}
                case "bug" -> throw new IllegalStateException("bug");
                case "bad" -> call.response().completeExceptionally(new BackendException(Kind.REFUSED, "bad", null));
                default -> time.schedule(() -> call.response().complete("ok"), time.nanoTime() + 10_000_000);
            }
        }
    });

    private final Map<String, String> outcomes = new ConcurrentHashMap<>();

    private interface Caller {
        String call() throws BackendException, InterruptedException;
    }

    private Thread call(String request, long timeoutMillis) throws InterruptedException {
        return start(request, () -> batcher.call("Test", request, time.nanoTime() + timeoutMillis * 1_000_000));
    }

    /** Starts a caller and lets 1 ms pass. */
    private Thread start(String request, Caller caller) throws InterruptedException {
        Thread thread = time.start(() -> {
            try {
                outcomes.put(request, caller.call());
            } catch (BackendException e) {
                outcomes.put(request, e.kind().name());
            } catch (InterruptedException e) {
                outcomes.put(request, "interrupted");
            }
        });
        time.sleep(Duration.ofMillis(1));
        return thread;
    }

    private void run(Callable<?> callers) throws Exception {
        time.run(() -> {
            callers.call();
            time.sleep(Duration.ofSeconds(1));
            return true;
        });
    }

    @Test
    void sendsALoneCallAtOnceAndCombinesThoseBehindIt() throws Exception {
        run(() -> List.of(call("a", 99), call("b", 99), call("c", 99), call("d", 99), call("e", 99)));
        assertThat(sent).containsExactly("0 ms [a] direct", "10 ms [b, c, d]", "20 ms [e]");
        assertThat(outcomes.values()).hasSize(5).containsOnly("ok");
    }

    @Test
    void submittedCallsAreCombinedAndDoNotWaitForABatchThatHangs() throws Exception {
        run(() -> {
            submit("a", "hang", "b");
            time.sleep(Duration.ofMillis(20));
            submit("c", "d", "e", "f");
            time.sleep(Duration.ofMillis(80));
            return submit("g");
        });
        assertThat(sent).containsExactly("0 ms [a]", "10 ms [hang, b]", "50 ms [c, d, e]", "50 ms [f]", "150 ms [g]");
        assertThat(outcomes).containsOnlyKeys("a", "b", "c", "d", "e", "f", "g");
    }

    private List<?> submit(String... requests) {
        return Stream.of(requests)
                .map(request -> batcher.submit(request, time.nanoTime())
                        .thenAccept(response -> outcomes.put(request, response)))
                .toList();
    }

    @Test
    void rejectionsTimeoutsAndInterruptsAffectOnlyTheirCaller() throws Exception {
        run(() -> {
            call("a", 99);
            call("unsent", 2);
            call("bad", 99);
            call("late", 12);
            time.interrupt(call("leaves", 99));
            return call("b", 99);
        });
        assertThat(sent).containsExactly("0 ms [a] direct", "10 ms [bad, late, b]");
        assertThat(outcomes)
                .isEqualTo(Map.of(
                        "a",
                        "ok",
                        "b",
                        "ok",
                        "unsent",
                        "UNAVAILABLE",
                        "bad",
                        "REFUSED",
                        "late",
                        "UNCLEAR",
                        "leaves",
                        "interrupted"));
    }

    @Test
    void aHangingBatchDelaysOthersOnlyBriefly() throws Exception {
        run(() -> List.of(call("hang", 500), call("a", 500), call("b", 500)));
        assertThat(sent).containsExactly("0 ms [hang] direct", "51 ms [a, b]");
        assertThat(outcomes).isEqualTo(Map.of("hang", "UNCLEAR", "a", "ok", "b", "ok"));
    }

    @Test
    void aFailingSenderFreesItsSlot() throws Exception {
        run(() -> List.of(call("bug", 99), call("a", 99)));
        assertThat(sent).containsExactly("0 ms [bug] direct", "1 ms [a] direct");
        assertThat(outcomes).isEqualTo(Map.of("bug", "UNCLEAR", "a", "ok"));
    }

    @Test
    void aRefusedTimerStrandsNoSubmittedCall() throws Exception {
        run(() -> {
            failing.refusesTimers = true;
            submit("hang", "a");
            failing.refusesTimers = false;
            return submit("b");
        });
        assertThat(sent).containsExactly("0 ms [hang]", "0 ms [a]", "50 ms [b]");
    }

    @Test
    void aResponseThatIsNeverCompletedDoesNotKeepItsSlotForever() throws Exception {
        run(() -> {
            call("hang", 99);
            time.sleep(Duration.ofSeconds(11));
            return call("a", 99);
        });
        assertThat(sent).containsExactly("0 ms [hang] direct", "11001 ms [a] direct");
    }

    @Test
    void aCallerWithdrawsUntilTheSenderClaimsAndExactlyOneSideTakesTheResult() throws Exception {
        // The sender claims each request after 10 ms, and responds after 20 ms.
        Batcher<String, String> slow = new Batcher<>(
                time,
                9,
                1,
                (batch, mayBlock) -> time.execute(() -> {
                    Batcher.Call<String, String> call = batch.get(0);
                    long start = time.nanoTime();
                    time.schedule(
                            () -> sent.add(call.request() + (call.claim() ? " claimed" : " skipped")),
                            start + 10_000_000);
                    time.schedule(
                            () -> sent.add(call.request() + (call.response().complete("ok") ? " taken" : " left")),
                            start + 20_000_000);
                }));
        run(() -> {
            callOrWithdraw(slow, "early", 5);
            callOrWithdraw(slow, "late", 15);
            callOrWithdraw(slow, "patient", 99);
            time.interrupt(callOrWithdraw(slow, "leaves", 99));
            return true;
        });
        assertThat(sent)
                .containsExactly(
                        "early skipped",
                        "late claimed",
                        "patient claimed",
                        "leaves skipped",
                        "early left",
                        "late left",
                        "patient taken",
                        "leaves left");
        assertThat(outcomes)
                .isEqualTo(Map.of("early", "UNAVAILABLE", "late", "UNCLEAR", "patient", "ok", "leaves", "interrupted"));
    }

    private Thread callOrWithdraw(Batcher<String, String> target, String request, long timeoutMillis)
            throws InterruptedException {
        return start(
                request,
                () -> target.callOrWithdraw(
                        request,
                        time.nanoTime() + timeoutMillis * 1_000_000,
                        () -> new BackendException(Kind.UNAVAILABLE, "not sent", null),
                        () -> new BackendException(Kind.UNCLEAR, "no response", null)));
    }
}
