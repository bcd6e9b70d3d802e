package dev.holdfast.lock.testing.arch.broken;

import com.tngtech.archunit.core.domain.JavaClass;
import dev.holdfast.lock.internal.Names;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Test;

/** Violates each architecture rule once, in a package without {@code @NullMarked}. */
public class Broken {
    /** Not final. */
    public Broken() {}

    /** Exposes a vendor type. */
    public static List<JavaClass> vendor() {
        return List.of();
    }

    long clock() {
        return System.nanoTime() + Instant.now().toEpochMilli();
    }

    void sleep() throws InterruptedException {
        TimeUnit.MILLISECONDS.sleep(0);
    }

    void print() {
        System.out.println(Names.check("internal"));
    }

    void generic() throws Exception {
        throw new Exception("which?");
    }

    static final class ALock extends ReentrantLock {
        private static final long serialVersionUID = 1L;
    }

    abstract static class SomeChecks {
        @Test
        void neitherFinalNorOfARule() {}
    }

    static final class Monitors {
        private final CompletableFuture<String> future = new CompletableFuture<>();
        private final Lock lock = new ALock();

        synchronized String method() {
            return future.join();
        }

        void block() throws InterruptedException {
            synchronized (this) {
                while (!future.isDone()) {
                    wait();
                }
            }
        }

        void byOthers() {
            synchronized (this) {
                deep();
            }
        }

        private void deep() {
            lock.lock();
        }

        void harmless() {
            synchronized (this) {
                future.complete("done");
            }
        }

        void outside() {
            synchronized (this) {
                future.complete("done");
            }
            future.join();
        }
    }
}
