package dev.holdfast.lock.redis.client.async;

import dev.holdfast.lock.redis.client.SerialTask;
import dev.holdfast.lock.redis.client.VirtualThreads;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.nio.channels.ClosedChannelException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Passes the commands of all callers to a library's connection. A library sends in order and without a limit, so this
 * class holds back what exceeds a window, and lets commands with priority pass. {@linkplain VirtualThreads Virtual
 * threads} only queue their commands. This class is thread-safe.
 */
final class CommandQueue {
    /** The number of commands that may await a response ahead of one with priority. */
    private static final int WINDOW = 256;

    /** A command, from its submission until its response. */
    static final class Request {
        final String operation;
        final CompletableFuture<@Nullable Object> response = new CompletableFuture<>();
        /** The instant of the submission, which precedes the sending. */
        final long sentAt;

        /** Returns the name and the arguments. Is evaluated under the mutex, in the order of sending. */
        private final Supplier<byte[][]> words;

        private List<Request> group = List.of();

        Request(String operation, long sentAt, Supplier<byte[][]> words) {
            this.operation = operation;
            this.sentAt = sentAt;
            this.words = words;
        }
    }

    private final CompletableFuture<AsyncServer.Commands> connection;
    private final Mutex mutex = new Mutex();
    private final SerialTask backgroundSender;
    private final Set<Request> inFlight = ConcurrentHashMap.newKeySet();

    /** The unsent groups of commands, oldest first. Guarded by the mutex. */
    private final Set<List<Request>> queued = new LinkedHashSet<>();

    /** The thread that is inside {@link #send}, and so holds the mutex. */
    private volatile @Nullable Thread sending;

    private volatile boolean windowIsFull;
    private volatile boolean closed;

    /** @param connection must be complete before the first command is added */
    CommandQueue(CompletableFuture<AsyncServer.Commands> connection, TimeSource time) {
        this.connection = connection;
        backgroundSender = new SerialTask(time, this::sendQueued);
    }

    /** Sends commands with no other command between them. */
    void add(List<Request> group, boolean priority) {
        if (priority) {
            mutex.run(() -> group.forEach(this::send));
            return;
        }
        mutex.run(() -> {
            group.forEach(request -> request.group = group);
            queued.add(group);
        });
        if (VirtualThreads.isCurrent()) {
            backgroundSender.request();
        } else {
            sendQueued();
        }
    }

    /** Drops a request and its group unless they have been sent, and returns whether it did. */
    boolean withdraw(Request request) {
        return mutex.get(() -> queued.remove(request.group));
    }

    private void sendQueued() {
        mutex.run(() -> {
            while (!queued.isEmpty()) {
                // Set before the count is read, so that a response in between requests another run.
                windowIsFull = true;
                if (inFlight.size() >= WINDOW && !closed) {
                    return;
                }
                List<Request> group = queued.iterator().next();
                queued.remove(group);
                group.forEach(this::send);
            }
            windowIsFull = false;
        });
    }

    private void send(Request request) {
        sending = Thread.currentThread();
        try {
            sendOrFail(request);
        } finally {
            sending = null;
        }
    }

    private void sendOrFail(Request request) {
        inFlight.add(request);
        if (closed) {
            complete(request, null, new ClosedChannelException());
            return;
        }
        try {
            byte[][] words = request.words.get();
            var unused = connection
                    .join()
                    .send(new String(words[0], StandardCharsets.US_ASCII), Arrays.copyOfRange(words, 1, words.length))
                    .whenComplete((value, failure) -> complete(request, value, failure));
        } catch (RuntimeException | Error e) {
            complete(request, null, e);
        }
    }

    private void complete(Request request, @Nullable Object value, @Nullable Throwable failure) {
        inFlight.remove(request);
        if (failure == null) {
            request.response.complete(value);
        } else {
            // The wrapper keeps a library's CancellationException from marking this future as cancelled.
            request.response.completeExceptionally(
                    failure instanceof CompletionException ? failure : new CompletionException(failure));
        }
        // The sender looks at the queue itself, and must not wait for a thread while it holds the mutex.
        if (windowIsFull && !closed && sending != Thread.currentThread()) {
            backgroundSender.request();
        }
    }

    /** Fails all commands, including those that are added later. */
    void close() {
        closed = true;
        inFlight.forEach(request -> complete(request, null, new ClosedChannelException()));
        sendQueued();
    }
}
