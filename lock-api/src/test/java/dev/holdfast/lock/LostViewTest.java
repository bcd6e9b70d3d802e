package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.TimeSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** E2: a {@code Lock} view whose lease is lost, or whose thread dies. */
@Timeout(60)
@SuppressWarnings("LockNotBeforeTry")
class LostViewTest extends VirtualTimeTestBase {
    /** In the second case the client learns of the loss only from the next grant. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void otherThreadsStayOutUntilTheUnlock(int contenders) throws Exception {
        provider.contenders = contenders;
        timed(() -> {
            LockClient client = open();
            Lock view = client.asLock(X);
            view.lock();
            CompletableFuture<Long> entered = start(() -> {
                client.asLock(X).lock();
                client.asLock(X).unlock();
                return time.nanoTime();
            });
            time.sleep(s(1));
            server.revoke("holdfast", "x");
            time.sleep(s(60));
            assertThat(entered).isNotDone();
            assertThat(join(start(() -> view.tryLock()))).isFalse();
            assertThat(join(start(() -> client.tryAcquire(X)))).isEmpty();
            assertThat(join(start(() -> view.tryLock(2, TimeUnit.SECONDS)))).isFalse();
            assertThat(since(0)).isEqualTo(s(63));
            assertThat(server.isHeld("holdfast", "x")).isFalse();
            assertThatThrownBy(view::unlock).isInstanceOf(LeaseLostException.class);
            assertThat(join(entered)).isEqualTo(s(63).toNanos());
        });
    }

    @Test
    void aSharedOwnerDoesNotLetASecondThreadIn() throws Exception {
        timed(() -> {
            Lock view = open().asLock(X.owner("shared"));
            view.lock();
            assertThat(join(start(() -> view.tryLock(1, TimeUnit.SECONDS)))).isFalse();
            assertThat(other().tryAcquire(X)).isEmpty();
            view.unlock();
        });
    }

    @Test
    void closingEndsTheWaitForALostView() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lock view = client.asLock(X.fixedLease(s(1)));
            view.lock();
            time.sleep(s(2));
            CompletableFuture<Boolean> waiter = start(() -> view.tryLock(1, TimeUnit.HOURS));
            time.sleep(s(1));
            client.close();
            assertThatThrownBy(() -> join(waiter)).hasCauseInstanceOf(IllegalStateException.class);
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theLockOfADeadThreadIsFreed(boolean lostBefore) throws Exception {
        timed(() -> {
            Lock view = open().asLock(lostBefore ? X.fixedLease(ms(10)) : X);
            Thread thread = time.start(view::lock);
            thread.join();
            assertThat(view.tryLock(1, TimeUnit.SECONDS)).isTrue();
            time.sleep(ms(1));
            assertThat(warnings).anyMatch(warning -> warning.contains("ended without unlocking lock \"x\""));
        });
    }

    /** The check finds "a" first, and the other thread unlocks and ends while the check handles that lock. */
    @Test
    void aThreadThatUnlocksDuringTheCheckIsNotReported() throws Exception {
        CompletableFuture<Void> unlock = new CompletableFuture<>();
        AtomicReference<Thread> orderly = new AtomicReference<>();
        TimeSource pausingCheck = new RecordedTimers(time) {
            @Override
            public void execute(Runnable task) {
                boolean inCheck = StackWalker.getInstance()
                        .walk(frames ->
                                frames.anyMatch(frame -> frame.getClassName().endsWith(".ViewHolds")
                                        && frame.getMethodName().equals("run")));
                if (inCheck && unlock.complete(null)) {
                    assertThatCode(orderly.get()::join).doesNotThrowAnyException();
                }
                super.execute(task);
            }
        };
        timed(() -> {
            LockClient client =
                    LockClient.open(provider, LockOptions.builder("memory").build(), pausingCheck);
            orderly.set(time.start(() -> {
                Lock view = client.asLock(LockRequest.of("b"));
                view.lock();
                assertThatCode(() -> join(unlock)).doesNotThrowAnyException();
                view.unlock();
            }));
            time.start(client.asLock(LockRequest.of("a"))::lock).join();
            time.sleep(s(1));
            assertThat(unlock).isDone();
            assertThat(warnings).singleElement().asString().contains("ended without unlocking lock \"a\"");
        });
    }

    @Test
    void aSkippedUnlockIsExplainedWithItsThread() throws Exception {
        timed(() -> {
            String[] explanation = {'"' + Thread.currentThread().getName() + '"', "fixed lease", "unlock()"};
            LockClient client = open();
            Lock view = client.asLock(X.fixedLease(s(1)));
            view.lock();
            time.sleep(s(2));
            warnings.clear();
            for (CompletableFuture<Lease> call : List.of(start(() -> client.acquire(X)), client.acquireAsync(X))) {
                assertThatThrownBy(() -> join(call))
                        .cause()
                        .isInstanceOf(LockTimeoutException.class)
                        .hasMessageContainingAll(explanation);
            }
            assertThatThrownBy(view::tryLock)
                    .isInstanceOf(LeaseLostException.class)
                    .hasMessageContainingAll(explanation);
            assertThat(warnings).singleElement().asString().contains(explanation);
        });
    }
}
