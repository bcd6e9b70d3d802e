package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that the TCK detects leaked threads and connections. */
@Tag("full")
class LeakKillIT extends RealTimeKillSupport {
    /** Returns a backend that starts a thread for each client. */
    private static BackendInterceptor threads(boolean daemon, CountDownLatch end) {
        return new BackendInterceptor() {
            @Override
            LockBackend open(LockProvider provider, LockOptions options, TimeSource time) throws BackendException {
                Thread thread = new Thread(
                        () -> {
                            try {
                                end.await();
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            }
                        },
                        "vendor-pool");
                thread.setDaemon(daemon);
                thread.start();
                return provider.open(options, time);
            }
        };
    }

    @Test
    void leavesAThreadBehind() throws Exception {
        CountDownLatch end = new CountDownLatch(1);
        try {
            assertDetects(threads(true, end), "C5_noThreadIsLeft", "vendor-pool");
        } finally {
            end.countDown();
        }
    }

    @Test
    void startsANonDaemonThread() throws Exception {
        CountDownLatch end = new CountDownLatch(1);
        try {
            assertDetects(threads(false, end), "C7_libraryThreadsAreDaemons", "vendor-pool");
        } finally {
            end.countDown();
        }
    }

    @Test
    void leavesAConnectionBehind() throws Exception {
        assertDetects(
                new BackendInterceptor(), "C5_noConnectionIsLeft", "the connections of a closed client are closed");
    }

    @Test
    void keepsAnotherProcessFromExiting() throws Exception {
        uri = LingeringProvider.SCHEME + ":";
        try {
            assertDetects(
                    new OneTableForEachProcess(), "C7_processEndsWithoutClosing", "the process still runs after 5 s");
        } finally {
            uri = "memory:";
        }
    }
}
