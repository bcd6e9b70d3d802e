package dev.holdfast.lock.cli.demo;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;

/**
 * Threads that increment a counter in a file with a non-atomic read, pause and write. Only the lock prevents lost
 * updates.
 *
 * @param lock the name of the lock that guards the file, or empty to run without a lock
 * @param threads the number of threads per client
 * @param rounds the number of increments per thread
 * @param counter the file that holds the counter; an empty file counts as zero
 * @param log the file to which each grant appends a line with the thread's name and the token
 */
record CounterWorkload(String lock, int threads, int rounds, Path counter, Path log) {
    /** Stands for the token in the log if the backend has none. */
    static final String NO_TOKEN = "-";

    private static final Duration WAIT = Duration.ofMinutes(1);
    private static final long PAUSE_NANOS = 500_000;

    /** One line of the log. */
    record LoggedGrant(String thread, String token) {}

    /** Runs one client's threads in this process. */
    void run(String clientName, LockClient client) throws InterruptedException {
        List<Callable<Void>> tasks = new ArrayList<>();
        for (int i = 1; i <= threads; i++) {
            String threadName = clientName + i;
            tasks.add(() -> {
                runThread(threadName, client);
                return null;
            });
        }
        runConcurrently(tasks);
    }

    /** Runs each task on its own thread, and rethrows the first failure. */
    static void runConcurrently(List<Callable<Void>> tasks) throws InterruptedException {
        ExecutorService pool = Executors.newFixedThreadPool(tasks.size());
        try {
            for (Future<Void> result : pool.invokeAll(tasks)) {
                result.get();
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            throw new DemoException("the counter workload failed: " + e.getCause());
        } finally {
            pool.shutdownNow();
        }
    }

    private void runThread(String threadName, LockClient client) throws InterruptedException, IOException {
        try (FileChannel file = FileChannel.open(counter, StandardOpenOption.READ, StandardOpenOption.WRITE);
                FileChannel grants = FileChannel.open(log, StandardOpenOption.APPEND)) {
            for (int i = 0; i < rounds; i++) {
                if (lock.isEmpty()) {
                    increment(file);
                    continue;
                }
                try (Lease lease = client.acquire(LockRequest.of(lock).waitUpTo(WAIT))) {
                    String token = lease.findToken().isPresent() ? Long.toString(lease.token()) : NO_TOKEN;
                    // A single write keeps the lines of different processes apart.
                    grants.write(StandardCharsets.UTF_8.encode(threadName + " " + token + "\n"));
                    increment(file);
                }
            }
        }
    }

    private static void increment(FileChannel file) throws IOException {
        long value = read(file);
        LockSupport.parkNanos(PAUSE_NANOS);
        file.write(ByteBuffer.allocate(Long.BYTES).putLong(0, value + 1), 0);
    }

    private static long read(FileChannel file) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES);
        file.read(bytes, 0);
        return bytes.getLong(0);
    }

    long counterValue() {
        try (FileChannel file = FileChannel.open(counter, StandardOpenOption.READ)) {
            return read(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the logged grants in order. */
    List<LoggedGrant> grants() {
        try {
            return Files.readAllLines(log).stream()
                    .map(line -> line.split(" ", 2))
                    .map(fields -> new LoggedGrant(fields[0], fields[1]))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
