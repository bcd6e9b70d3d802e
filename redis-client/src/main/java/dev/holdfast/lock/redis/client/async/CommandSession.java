package dev.holdfast.lock.redis.client.async;

import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.nio.channels.ClosedChannelException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** One connection that all callers share, from the attempt to open it until it is closed. Thread-safe. */
final class CommandSession {
    /** A command that has been handed to the library. */
    record Request(String operation, CompletableFuture<@Nullable Object> response, long sentAt) {}

    private final AsyncServer server;
    private final TimeSource time;
    private final long operationTimeout;
    private final Runnable onConnectionChange;
    private final Runnable onRetired;
    private final CompletableFuture<AsyncServer.Commands> opened = new CompletableFuture<>();
    private final Set<Request> inFlight = ConcurrentHashMap.newKeySet();
    private final AtomicInteger callers = new AtomicInteger();
    private final AtomicBoolean retired = new AtomicBoolean();
    private final AtomicBoolean closed = new AtomicBoolean();

    /** Keeps ASKING next to its command, and a script's source ahead of the calls that name it by its hash. */
    private final ReentrantLock sendLock = new ReentrantLock();

    private final Set<RedisScript> sentScripts = new HashSet<>();
    private volatile boolean reported;

    /**
     * Creates a session without connecting.
     *
     * @param onConnectionChange runs at {@link #report}, and when a reported connection closes
     * @param onRetired runs when the connection is given up for a reason that other connections may share
     */
    CommandSession(
            AsyncServer server,
            TimeSource time,
            long operationTimeout,
            Runnable onConnectionChange,
            Runnable onRetired) {
        this.server = server;
        this.time = time;
        this.operationTimeout = operationTimeout;
        this.onConnectionChange = onConnectionChange;
        this.onRetired = onRetired;
    }

    void open() {
        Connecting.start(() -> server.connect(this::close), opened, time, operationTimeout);
    }

    void awaitOpen(long deadline) throws BackendException, InterruptedException {
        if (!time.await(opened, deadline)) {
            throw LibraryErrors.notConnected(server, new TimeoutException());
        }
        try {
            opened.join();
        } catch (CompletionException e) {
            close();
            throw LibraryErrors.notConnected(server, e);
        }
    }

    /** Reports the connection as new, unless that has been done. */
    void report() {
        if (!reported) {
            onConnectionChange.run();
            reported = true;
        }
    }

    /** Registers a caller, who must {@link #leave} later. Returns false if the session takes no more callers. */
    boolean enter() {
        callers.incrementAndGet();
        if (opened.isDone()) {
            if (opened.isCompletedExceptionally()) {
                close();
            } else if (opened.join().isObsolete()) {
                retire();
            }
        }
        if (retired.get()) {
            leave();
            return false;
        }
        return true;
    }

    void leave() {
        if (callers.decrementAndGet() == 0 && retired.get()) {
            close();
        }
    }

    /** Turns new callers away, and closes the connection when the present ones have left. */
    void retire() {
        if (retired.compareAndSet(false, true)) {
            onRetired.run();
        }
        if (callers.get() == 0) {
            close();
        }
    }

    /** Closes the connection and fails the commands in flight. */
    void close() {
        retired.set(true);
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        Connecting.close(opened);
        inFlight.forEach(request -> complete(request, null, new ClosedChannelException()));
        if (reported) {
            onConnectionChange.run();
        }
    }

    boolean isClosed() {
        return closed.get();
    }

    /**
     * Sends a script. Its first use on the connection sends the source: a restarted server has no cached scripts, and
     * finding that out costs a round trip that a short lease may lack.
     *
     * @param withSource whether to send the source in any case
     */
    Request sendScript(RedisScript script, boolean withSource, byte[][] keysAndArguments) {
        byte[][] arguments = new byte[keysAndArguments.length + 2][];
        arguments[1] = script.keys();
        System.arraycopy(keysAndArguments, 0, arguments, 2, keysAndArguments.length);
        sendLock.lock();
        try {
            boolean eval = sentScripts.add(script) || withSource;
            arguments[0] = eval ? script.source() : script.sha();
            return send(script.toString(), eval ? "EVAL" : "EVALSHA", arguments);
        } finally {
            sendLock.unlock();
        }
    }

    /** Sends commands, each a name and its arguments, with no other caller's command between them. */
    List<Request> sendTogether(String operation, List<byte[][]> commands) {
        sendLock.lock();
        try {
            return commands.stream()
                    .map(words -> send(
                            operation,
                            new String(words[0], StandardCharsets.US_ASCII),
                            Arrays.copyOfRange(words, 1, words.length)))
                    .toList();
        } finally {
            sendLock.unlock();
        }
    }

    Request send(String operation, String command, byte[]... arguments) {
        Request request = new Request(operation, new CompletableFuture<>(), time.nanoTime());
        inFlight.add(request);
        sendLock.lock();
        try {
            if (closed.get()) {
                complete(request, null, new ClosedChannelException());
            } else {
                var unused = opened.join()
                        .send(command, arguments)
                        .whenComplete((value, failure) -> complete(request, value, failure));
            }
        } catch (RuntimeException | LinkageError e) {
            complete(request, null, e);
        } finally {
            sendLock.unlock();
        }
        return request;
    }

    private void complete(Request request, @Nullable Object value, @Nullable Throwable failure) {
        inFlight.remove(request);
        if (failure == null) {
            request.response().complete(value);
        } else {
            // The wrapper keeps a library's CancellationException from marking this future as cancelled.
            request.response()
                    .completeExceptionally(
                            failure instanceof CompletionException ? failure : new CompletionException(failure));
        }
    }

    /** Waits for the response to a request. */
    @Nullable
    Object await(Request request, long deadline) throws BackendException, InterruptedException {
        if (!time.await(request.response(), deadline)) {
            timedOut(request);
            throw RedisErrors.noReply(server.name(), request.operation(), true, null);
        }
        try {
            return request.response().join();
        } catch (CompletionException e) {
            BackendException failure = LibraryErrors.failed(server, request.operation(), e);
            if (failure.kind() == BackendException.Kind.UNCLEAR) {
                close();
            }
            throw failure;
        }
    }

    /** Gives up a connection that a NAT or firewall may have dropped. A short deadline alone is no sign of that. */
    private void timedOut(Request request) {
        if (time.nanoTime() - request.sentAt() >= operationTimeout / 2) {
            retire();
            return;
        }
        time.schedule(
                () -> {
                    if (!request.response().isDone()) {
                        retire();
                    }
                },
                request.sentAt() + operationTimeout);
    }
}
