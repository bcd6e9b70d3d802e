package dev.holdfast.spring.transactions;

import dev.holdfast.lock.testing.Background;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A step of a test's application. */
@FunctionalInterface
interface Work {
    void run() throws Exception;

    static CompletableFuture<Boolean> start(Work work) {
        return Background.start(() -> {
            work.run();
            return true;
        });
    }

    /** Runs the work on another thread, which is outside the caller's transactions, and waits for it. */
    static void elsewhere(Work work) throws Exception {
        start(work).get(1, TimeUnit.MINUTES);
    }

    /** Runs the work after the commit of the current transaction, before its other callbacks. */
    static void afterCommit(Work work) {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public int getOrder() {
                return 0;
            }

            @Override
            public void afterCommit() {
                unchecked(work);
            }
        });
    }

    /** Runs the work in a callback that cannot throw checked exceptions. */
    static void unchecked(Work work) {
        try {
            work.run();
        } catch (RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }
}
