package dev.holdfast.lock.redis.client.async;

import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptCall;
import dev.holdfast.lock.redis.client.async.CommandQueue.Request;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** One connection that all callers share, from the attempt to open it until it is closed. Thread-safe. */
final class CommandSession {
    private final AsyncServer server;
    private final TimeSource time;
    private final long operationTimeout;
    private final Runnable onConnectionChange;
    private final Runnable onRetired;
    private final CompletableFuture<AsyncServer.Commands> opened = new CompletableFuture<>();
    private final CommandQueue commands;
    private final long createdAt;
    private final AtomicInteger callers = new AtomicInteger();
    private final AtomicBoolean connecting = new AtomicBoolean();
    private final AtomicBoolean retired = new AtomicBoolean();
    private final AtomicBoolean closed = new AtomicBoolean();

    /** Guarded by the queue's mutex, which keeps a script's source ahead of the calls that name it by its hash. */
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
        commands = new CommandQueue(opened, time);
        createdAt = time.nanoTime();
    }

    /** Starts to connect, unless that has begun. Every caller asks, because the one that created the session may stall. */
    private void open() {
        if (!connecting.get()) {
            Connecting.start(this::connectOnce, opened, time, operationTimeout);
        }
    }

    private CompletableFuture<AsyncServer.Commands> connectOnce() {
        return connecting.compareAndSet(false, true) ? server.connect(this::close) : new CompletableFuture<>();
    }

    void awaitOpen(long deadline) throws BackendException, InterruptedException {
        open();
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
        if (!opened.isDone()) {
            // The attempt's own timer may have been lost.
            if (time.nanoTime() - createdAt > operationTimeout) {
                close();
            }
        } else if (opened.isCompletedExceptionally()) {
            close();
        } else if (opened.join().isObsolete()) {
            retire();
        }
        callers.incrementAndGet();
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
        commands.close();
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
    Request sendScript(ScriptCall call, boolean withSource) {
        RedisScript script = call.script();
        Request request = new Request(
                script.toString(), time.nanoTime(), () -> call.command(sentScripts.add(script) || withSource));
        commands.add(List.of(request), script.hasPriority());
        return request;
    }

    /** Sends commands, each a name and its arguments, with no other caller's command between them. */
    List<Request> sendTogether(String operation, List<byte[][]> together, boolean priority) {
        long now = time.nanoTime();
        List<Request> requests = together.stream()
                .map(words -> new Request(operation, now, () -> words))
                .toList();
        commands.add(requests, priority);
        return requests;
    }

    Request send(String operation, byte[]... words) {
        return sendTogether(operation, List.<byte[][]>of(words), false).get(0);
    }

    /** Makes sure that a request whose caller has stopped waiting is not sent from now on. */
    void withdraw(Request request) {
        var unused = commands.withdraw(request);
    }

    /** Waits for the response to a request. */
    @Nullable
    Object await(Request request, long deadline) throws BackendException, InterruptedException {
        boolean done;
        try {
            done = time.await(request.response, deadline);
        } catch (InterruptedException | RuntimeException | Error e) {
            withdraw(request);
            throw e;
        }
        if (!done) {
            boolean unsent = commands.withdraw(request);
            timedOut(request, unsent);
            if (unsent) {
                throw RedisErrors.deadlinePassed(server.name());
            }
            throw RedisErrors.noReply(server.name(), request.operation, true, null);
        }
        try {
            return request.response.join();
        } catch (CompletionException e) {
            BackendException failure = LibraryErrors.failed(server, request.operation, e);
            if (failure.kind() == BackendException.Kind.UNCLEAR) {
                close();
            }
            throw failure;
        }
    }

    /** Waits for the result of a script, and closes the connection if it delivers another request's response. */
    Reply awaitReply(ScriptCall call, Request request, long deadline) throws BackendException, InterruptedException {
        Object result = call.resultIn(await(request, deadline));
        if (result == null) {
            close();
            throw RedisErrors.wrongResponse(server.name(), request.operation);
        }
        return new Reply(result, request.sentAt);
    }

    /** Gives up a connection that a NAT or firewall may have dropped. A short deadline alone is no sign of that. */
    private void timedOut(Request request, boolean unsent) {
        if (time.nanoTime() - request.sentAt >= operationTimeout / 2) {
            retire();
            return;
        }
        if (unsent) {
            return;
        }
        time.schedule(
                () -> {
                    if (!request.response.isDone()) {
                        retire();
                    }
                },
                request.sentAt + operationTimeout);
    }
}
