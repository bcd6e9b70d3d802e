package dev.holdfast.lock.mysql.internal.server;

import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Closes sessions within a time limit. */
public final class SessionCloser {
    private static final long TIMEOUT = Duration.ofMillis(300).toNanos();

    private SessionCloser() {}

    /** Closes an idle session on the calling thread. */
    public static void close(SqlSession session) {
        session.close(TIMEOUT);
    }

    /** Closes the sessions of a client. Waits briefly, so that borrowed connections return to their pool reset. */
    public static void closeAll(TimeSource time, List<? extends SqlSession> idle, List<? extends SqlSession> busy) {
        long deadline = time.nanoTime() + TIMEOUT;
        List<CompletableFuture<Void>> closing = idle.stream()
                .map(session -> CompletableFuture.runAsync(() -> close(session), SessionCloser::start))
                .toList();
        busy.forEach(session -> start(session::abort));
        try {
            time.await(CompletableFuture.allOf(closing.toArray(CompletableFuture<?>[]::new)), deadline);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        for (int i = 0; i < idle.size(); i++) {
            if (!closing.get(i).isDone()) {
                start(idle.get(i)::abort);
            }
        }
    }

    /** Runs a task without the client's executor, which has stopped if the client was closed while it connected. */
    public static void start(Runnable task) {
        try {
            Thread closer = new Thread(task, "holdfast-mysql-close");
            closer.setDaemon(true);
            closer.start();
        } catch (OutOfMemoryError noThread) {
            task.run();
        }
    }
}
