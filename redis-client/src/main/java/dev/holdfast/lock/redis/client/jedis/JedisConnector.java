package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptCall;
import dev.holdfast.lock.redis.client.ServerInfo;
import dev.holdfast.lock.redis.client.async.Subscriber;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.exceptions.JedisNoScriptException;

/**
 * Implements {@link NodeConnector} with Jedis. While there are few concurrent calls, each borrows a connection and uses
 * it on the caller's thread, which has the lowest latency. Further calls share a {@link PooledPipeline}, which
 * does not depend on any caller's thread, so a renewal always has a connection. A single pipelined connection would
 * slow a lone caller, and WAIT would block it.
 */
public final class JedisConnector implements NodeConnector {
    /** The number of retries after a connection-specific error. An application's pool may hold several bad ones. */
    private static final int CONNECTION_RETRIES = 2;

    private final ConnectionSource source;
    private final TimeSource time;
    private final long operationTimeout;
    private final Subscriber subscriber;
    private final PooledPipeline sharedPipeline;
    private final AtomicInteger runningScripts = new AtomicInteger();

    /**
     * Creates a connector that connects on demand.
     *
     * @param operationTimeout the usual timeout of a request and of connecting, in nanoseconds
     */
    public JedisConnector(ConnectionSource source, TimeSource time, long operationTimeout) {
        this.source = source;
        this.time = time;
        this.operationTimeout = operationTimeout;
        subscriber = new Subscriber(new JedisPubSubServer(source, time, operationTimeout), time, operationTimeout);
        sharedPipeline = newPipeline(operationTimeout);
    }

    private PooledPipeline newPipeline(long timeout) {
        return new PooledPipeline(source, time, timeout, subscriber::reconnect);
    }

    @Override
    public Reply run(RedisScript script, long deadline, byte[]... keysAndArguments)
            throws BackendException, InterruptedException {
        try {
            if (begin()) {
                return runExclusively(script, deadline, keysAndArguments);
            }
            Outcome outcome = runPipelined(
                            sharedPipeline, script, Collections.singletonList(keysAndArguments), deadline)
                    .get(0);
            if (outcome.failure() != null) {
                throw outcome.failure();
            }
            return Objects.requireNonNull(outcome.reply());
        } finally {
            runningScripts.decrementAndGet();
        }
    }

    /** Counts a call as running, and returns whether it may have a connection of its own. */
    private boolean begin() {
        // The release that undoes an abandoned acquire must follow it on the same connection.
        return runningScripts.incrementAndGet() <= source.exclusiveLimit() && !sharedPipeline.hasAbandonedRequests();
    }

    private Reply runExclusively(RedisScript script, long deadline, byte[][] keysAndArguments)
            throws BackendException, InterruptedException {
        return call(script.toString(), deadline, checkout(script.hasPriority()), connection -> {
            try {
                return evaluate(connection, script, connection.firstUse(script), keysAndArguments);
            } catch (JedisNoScriptException e) {
                // The server's script cache was flushed.
                return evaluate(connection, script, true, keysAndArguments);
            }
        });
    }

    private Checkout checkout(boolean priority) {
        return priority ? source::borrowWithPriority : source::borrow;
    }

    private Reply evaluate(JedisConnection connection, RedisScript script, boolean withSource, byte[][] arguments)
            throws BackendException {
        ScriptCall call = new ScriptCall(script, arguments);
        long sentAt = time.nanoTime();
        Object result = call.resultIn(connection.execute(JedisConnection.scriptCommand(call, withSource)));
        if (result == null) {
            throw RedisErrors.wrongResponse(source.server(), script.toString());
        }
        return new Reply(result, sentAt);
    }

    @Override
    public List<Outcome> runEach(RedisScript script, List<byte[][]> calls, long deadline) throws InterruptedException {
        if (calls.isEmpty()) {
            return List.of();
        }
        long timeout = Math.max(operationTimeout, deadline - time.nanoTime());
        try {
            // With a connection of its own, a batch that hangs delays no other renewal.
            return runPipelined(begin() ? newPipeline(timeout) : sharedPipeline, script, calls, deadline);
        } finally {
            runningScripts.decrementAndGet();
        }
    }

    /** Runs calls on a pipeline, and retries those that failed with a connection-specific error. */
    private List<Outcome> runPipelined(PooledPipeline pipeline, RedisScript script, List<byte[][]> calls, long deadline)
            throws InterruptedException {
        List<Outcome> outcomes = new ArrayList<>(pipeline.run(script, calls, deadline));
        for (int retries = CONNECTION_RETRIES; retries > 0; retries--) {
            List<Integer> rejected = new ArrayList<>();
            for (int i = 0; i < outcomes.size(); i++) {
                if (isConnectionSpecific(outcomes.get(i).failure())) {
                    rejected.add(i);
                }
            }
            if (rejected.isEmpty()) {
                break;
            }
            subscriber.reconnect();
            List<Outcome> repeated =
                    pipeline.run(script, rejected.stream().map(calls::get).toList(), deadline);
            for (int i = 0; i < rejected.size(); i++) {
                outcomes.set(rejected.get(i), repeated.get(i));
            }
        }
        return outcomes;
    }

    private static boolean isConnectionSpecific(@Nullable BackendException failure) {
        return failure != null && failure.getCause() != null && RedisErrors.isConnectionSpecific(failure.getCause());
    }

    @Override
    public ServerInfo readServerInfo(List<String> parameters, long deadline)
            throws BackendException, InterruptedException {
        return call(
                "INFO",
                deadline,
                source::dedicate,
                connection -> ServerInfoReader.read(connection, source.server(), parameters));
    }

    @Override
    public void publish(String channel, long deadline) throws BackendException, InterruptedException {
        CommandArguments command = new CommandArguments(Command.PUBLISH).addObjects(channel, "");
        call("PUBLISH", deadline, source::borrow, connection -> connection.execute(command));
    }

    @Override
    public List<?> exchange(String operation, List<byte[][]> commands, boolean priority, long deadline)
            throws BackendException, InterruptedException {
        return call(operation, deadline, checkout(priority), connection -> {
            for (byte[][] words : commands) {
                connection.jedis().sendCommand(() -> words[0], Arrays.copyOfRange(words, 1, words.length));
            }
            List<Object> responses = connection.jedis().getMany(commands.size());
            for (Object response : responses) {
                if (response instanceof JedisDataException error) {
                    throw error;
                }
            }
            return responses;
        });
    }

    @Override
    public List<?> exchangeBlocking(String operation, List<byte[][]> commands, boolean priority, long deadline)
            throws BackendException, InterruptedException {
        return exchange(operation, commands, priority, deadline);
    }

    @Override
    public int blockingLimit() {
        return Math.max(1, source.blockingLimit());
    }

    private interface Checkout {
        JedisConnection get(long deadline) throws BackendException, InterruptedException;
    }

    private interface Call<T> {
        T run(JedisConnection connection) throws BackendException;
    }

    /** Runs a call, and retries it on another connection after a connection-specific error. */
    private <T> T call(String operation, long deadline, Checkout checkout, Call<T> call)
            throws BackendException, InterruptedException {
        for (int retries = CONNECTION_RETRIES; ; retries--) {
            try {
                return callOnce(operation, deadline, checkout.get(deadline), call);
            } catch (BackendException e) {
                if (retries == 0 || !isConnectionSpecific(e)) {
                    throw e;
                }
                subscriber.reconnect();
            }
        }
    }

    private <T> T callOnce(String operation, long deadline, JedisConnection connection, Call<T> call)
            throws BackendException {
        boolean reusable = false;
        boolean othersSuspect = true;
        long start = deadline;
        try {
            start = time.nanoTime();
            connection.setDeadline(deadline, start);
            T result = call.run(connection);
            reusable = true;
            return result;
        } catch (JedisDataException e) {
            // The error response was read completely, so requests and responses still match.
            reusable = !RedisErrors.isConnectionSpecific(e);
            throw errorReply(operation, e);
        } catch (JedisException e) {
            boolean timedOut = JedisConnection.isTimeout(e);
            if (timedOut) {
                // A NAT or firewall silently drops all connections together. A short deadline is no sign of that.
                othersSuspect = deadline - start >= operationTimeout / 2;
                if (othersSuspect) {
                    subscriber.reconnect();
                }
            }
            throw RedisErrors.noReply(source.server(), operation, timedOut, e);
        } finally {
            if (reusable) {
                source.giveBack(connection);
            } else {
                source.discard(connection, othersSuspect);
            }
        }
    }

    private BackendException errorReply(String operation, JedisDataException e) {
        return RedisErrors.errorReply(source.server(), operation, String.valueOf(e.getMessage()), e);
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
        source.onConnectionChange(listener);
    }

    @Override
    public void reconnect() {
        source.replaceConnections();
        sharedPipeline.reconnect();
        subscriber.reconnect();
    }

    @Override
    public void close() {
        subscriber.close();
        sharedPipeline.close();
        source.close();
    }

    @Override
    public String toString() {
        return source.server();
    }
}
