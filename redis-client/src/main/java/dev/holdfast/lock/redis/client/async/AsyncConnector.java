package dev.holdfast.lock.redis.client.async;

import static dev.holdfast.lock.redis.client.RedisScript.utf8;

import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptCall;
import dev.holdfast.lock.redis.client.ServerInfo;
import dev.holdfast.lock.redis.client.async.CommandQueue.Request;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@link NodeConnector} with an asynchronous client library. All requests share one pipelined connection,
 * except that each blocking exchange has a connection to itself.
 */
public final class AsyncConnector implements NodeConnector {
    private static final int BLOCKING_LIMIT = 16;

    /** A connection that has been idle for longer is not used again, because a NAT or firewall may have dropped it. */
    private static final long MAX_IDLE = Duration.ofSeconds(30).toNanos();

    /** Holds one session at a time, and is given the next one when that has failed. */
    private static final class Lane {
        final AtomicReference<@Nullable CommandSession> session = new AtomicReference<>();
        volatile long idleSince;
    }

    private final AsyncServer server;
    private final TimeSource time;
    private final long operationTimeout;
    private final Subscriber subscriber;
    private final Lane shared = new Lane();

    /** The idle lanes for blocking exchanges, most recently used first. */
    private final Deque<Lane> idle = new ConcurrentLinkedDeque<>();

    /** The sessions of the lanes, and retired ones that still have callers. */
    private final Set<CommandSession> sessions = ConcurrentHashMap.newKeySet();

    private volatile Runnable changeListener = () -> {};
    private volatile boolean closed;

    /**
     * Creates a connector that connects on demand.
     *
     * @param operationTimeout the usual timeout of a request and of connecting, in nanoseconds
     */
    public AsyncConnector(AsyncServer server, TimeSource time, long operationTimeout) {
        this.server = server;
        this.time = time;
        this.operationTimeout = operationTimeout;
        subscriber = new Subscriber(server, time, operationTimeout);
    }

    @Override
    public Reply run(RedisScript script, long deadline, byte[]... keysAndArguments)
            throws BackendException, InterruptedException {
        return call(shared, deadline, session -> {
            ScriptCall call = new ScriptCall(script, keysAndArguments);
            return reply(session, call, session.sendScript(call, false), deadline);
        });
    }

    private Reply reply(CommandSession session, ScriptCall call, Request request, long deadline)
            throws BackendException, InterruptedException {
        try {
            return session.awaitReply(call, request, deadline);
        } catch (BackendException e) {
            if (!LibraryErrors.hasCode(e, "NOSCRIPT") || Deadlines.hasPassed(time, deadline)) {
                throw e;
            }
            // The server's script cache was flushed.
            ScriptCall again = call.repeated();
            return session.awaitReply(again, session.sendScript(again, true), deadline);
        }
    }

    @Override
    public List<Outcome> runEach(RedisScript script, List<byte[][]> calls, long deadline) throws InterruptedException {
        try {
            return call(shared, deadline, session -> pipeline(session, script, calls, deadline));
        } catch (BackendException e) {
            return Collections.nCopies(calls.size(), new Outcome(null, e));
        }
    }

    private List<Outcome> pipeline(CommandSession session, RedisScript script, List<byte[][]> arguments, long deadline)
            throws BackendException, InterruptedException {
        List<ScriptCall> calls = ScriptCall.forEach(script, arguments);
        List<Request> requests =
                calls.stream().map(call -> session.sendScript(call, false)).toList();
        try {
            return awaitAll(session, calls, requests, deadline);
        } finally {
            requests.forEach(session::withdraw);
        }
    }

    private List<Outcome> awaitAll(
            CommandSession session, List<ScriptCall> calls, List<Request> requests, long deadline)
            throws BackendException, InterruptedException {
        List<Outcome> outcomes = new ArrayList<>(calls.size());
        while (outcomes.size() < calls.size()) {
            int i = outcomes.size();
            try {
                outcomes.add(new Outcome(reply(session, calls.get(i), requests.get(i), deadline), null));
            } catch (BackendException e) {
                if (isConnectionSpecific(e)) {
                    throw e;
                }
                // Responses arrive in order, so the remaining calls have none either.
                int affected = e.kind() == BackendException.Kind.UNCLEAR ? calls.size() - i : 1;
                outcomes.addAll(Collections.nCopies(affected, new Outcome(null, e)));
            }
        }
        return outcomes;
    }

    @Override
    public List<?> exchange(String operation, List<byte[][]> commands, boolean priority, long deadline)
            throws BackendException, InterruptedException {
        return exchange(shared, operation, commands, priority, deadline);
    }

    @Override
    public List<?> exchangeBlocking(String operation, List<byte[][]> commands, boolean priority, long deadline)
            throws BackendException, InterruptedException {
        closeExpiredLanes();
        Lane lane = Objects.requireNonNullElseGet(idle.pollFirst(), Lane::new);
        try {
            return exchange(lane, operation, commands, priority, deadline);
        } finally {
            lane.idleSince = time.nanoTime();
            idle.addFirst(lane);
        }
    }

    private void closeExpiredLanes() {
        for (Lane lane; (lane = idle.peekLast()) != null && time.nanoTime() - lane.idleSince > MAX_IDLE; ) {
            if (idle.removeLastOccurrence(lane)) {
                Optional.ofNullable(lane.session.get()).ifPresent(CommandSession::close);
            }
        }
    }

    @Override
    public int blockingLimit() {
        return BLOCKING_LIMIT;
    }

    private List<?> exchange(Lane lane, String operation, List<byte[][]> commands, boolean priority, long deadline)
            throws BackendException, InterruptedException {
        return call(lane, deadline, session -> {
            List<@Nullable Object> responses = new ArrayList<>();
            for (Request request : session.sendTogether(operation, commands, priority)) {
                responses.add(session.await(request, deadline));
            }
            return responses;
        });
    }

    @Override
    public ServerInfo readServerInfo(List<String> parameters, long deadline)
            throws BackendException, InterruptedException {
        // A new connection resolves the host name again, which shows whether the name has moved.
        CommandSession session = new CommandSession(server, time, operationTimeout, () -> {}, () -> {});
        sessions.add(session);
        try {
            if (closed) {
                throw RedisErrors.closed(server.name());
            }
            session.awaitOpen(deadline);
            return readServerInfo(session, parameters, deadline);
        } finally {
            session.close();
            sessions.remove(session);
        }
    }

    private static ServerInfo readServerInfo(CommandSession session, List<String> parameters, long deadline)
            throws BackendException, InterruptedException {
        Request infoRequest = session.send("INFO", utf8("INFO"));
        List<Request> configRequests = parameters.stream()
                .map(parameter -> session.send("CONFIG GET", utf8("CONFIG"), utf8("GET"), utf8(parameter)))
                .toList();
        String infoError = "";
        Map<String, String> info = Map.of();
        try {
            info = ServerInfo.parseInfo(text(session.await(infoRequest, deadline)));
        } catch (BackendException e) {
            infoError = refusal(e);
        }
        String configError = "";
        Map<String, String> config = new TreeMap<>();
        try {
            for (Request request : configRequests) {
                if (session.await(request, deadline) instanceof List<?> pair && pair.size() == 2) {
                    config.put(text(pair.get(0)), text(pair.get(1)));
                }
            }
        } catch (BackendException e) {
            config.clear();
            configError = refusal(e);
        }
        return new ServerInfo(info, infoError, config, configError);
    }

    /** Returns the message of a permanent refusal by the server, and throws any other failure. */
    private static String refusal(BackendException e) throws BackendException {
        if (e.isTransient() || e.getCause() instanceof LinkageError) {
            throw e;
        }
        return String.valueOf(e.getMessage());
    }

    @Override
    public void publish(String channel, long deadline) throws BackendException, InterruptedException {
        exchange("PUBLISH", List.<byte[][]>of(new byte[][] {utf8("PUBLISH"), utf8(channel), utf8("")}), deadline);
    }

    private static String text(@Nullable Object response) {
        return response instanceof byte[] bytes ? new String(bytes, StandardCharsets.UTF_8) : "";
    }

    private interface Call<T> {
        T run(CommandSession session) throws BackendException, InterruptedException;
    }

    /** Runs a call, and retries it once on a new connection after a connection-specific error. */
    private <T> T call(Lane lane, long deadline, Call<T> call) throws BackendException, InterruptedException {
        for (boolean retried = false; ; retried = true) {
            CommandSession session = enter(lane, deadline);
            try {
                session.report();
                return call.run(session);
            } catch (BackendException e) {
                if (!isConnectionSpecific(e)) {
                    throw e;
                }
                session.retire();
                if (retried) {
                    throw e;
                }
            } finally {
                session.leave();
            }
        }
    }

    private static boolean isConnectionSpecific(BackendException e) {
        return e.getCause() != null && RedisErrors.isConnectionSpecific(e.getCause());
    }

    /** Returns an open session, which the caller must leave. */
    private CommandSession enter(Lane lane, long deadline) throws BackendException, InterruptedException {
        // The caller is not bound to the failure of an attempt that began before its call.
        boolean mayRetry = true;
        while (!closed) {
            if (Deadlines.hasPassed(time, deadline)) {
                throw RedisErrors.deadlinePassed(server.name());
            }
            CommandSession session = lane.session.get();
            if (session == null || !session.enter()) {
                session = open(lane, session);
                if (session == null) {
                    continue;
                }
                mayRetry = false;
            }
            boolean entered = false;
            try {
                session.awaitOpen(deadline);
                entered = true;
                return session;
            } catch (BackendException e) {
                if (!mayRetry || Deadlines.hasPassed(time, deadline)) {
                    throw e;
                }
                mayRetry = false;
            } finally {
                if (!entered) {
                    session.leave();
                }
            }
        }
        throw RedisErrors.closed(server.name());
    }

    /** Starts a session and enters it, or returns null if another caller has replaced the previous one first. */
    private @Nullable CommandSession open(Lane lane, @Nullable CommandSession previous) {
        CommandSession next =
                new CommandSession(server, time, operationTimeout, () -> changeListener.run(), subscriber::reconnect);
        if (!next.enter() || !lane.session.compareAndSet(previous, next)) {
            return null;
        }
        sessions.removeIf(CommandSession::isClosed);
        sessions.add(next);
        if (closed) {
            next.close();
        }
        return next;
    }

    @Override
    public Subscription subscribe(String channel, Runnable signal, long deadline)
            throws BackendException, InterruptedException {
        return subscriber.subscribe(channel, message -> signal.run(), deadline);
    }

    @Override
    public boolean isSubscribed(String channel) {
        return subscriber.isSubscribed(channel);
    }

    @Override
    public void onConnectionChange(Runnable listener) {
        changeListener = listener;
    }

    @Override
    public void reconnect() {
        sessions.forEach(CommandSession::close);
        subscriber.reconnect();
    }

    @Override
    public void close() {
        closed = true;
        subscriber.close();
        sessions.forEach(CommandSession::close);
        server.close();
    }

    @Override
    public String toString() {
        return server.name();
    }
}
