package dev.holdfast.lock.redlock;

import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ServerInfo;
import dev.holdfast.lock.redis.client.jedis.ConnectionSource;
import dev.holdfast.lock.redis.client.jedis.PipelinedConnection;
import dev.holdfast.lock.redis.client.jedis.PipelinedRequest;
import dev.holdfast.lock.redis.client.jedis.PipelinedRequest.ResponseHandler;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * One Redis server that votes on locks. All requests share one pipelined connection, so a release always arrives after
 * the vote request that it undoes, and a probe always describes the process that votes. Only
 * renewals overtake queued requests. This class is thread-safe.
 */
final class Node implements PipelinedConnection.Listener {
    /** A node that was probed more recently is not probed again. */
    private static final long MIN_PROBE_INTERVAL = Duration.ofMillis(500).toNanos();

    /** Decides whether a server may vote. */
    interface Admission {
        /** Records a node's INFO response, and returns the reasons why the node must not vote. Must not block. */
        List<String> admit(int node, NodeInfo info);
    }

    private final int index;
    private final ConnectionSource source;
    private final RedlockSettings settings;
    private final TimeSource time;
    private final Admission admission;
    private final PipelinedConnection connection;
    private final RestartGuard guard;
    private final EvictionGuard evictions;
    private final PendingReleases releases;
    private volatile long probedAt;

    Node(int index, ConnectionSource source, RedlockSettings settings, TimeSource time, Admission admission) {
        this.index = index;
        this.source = source;
        this.settings = settings;
        this.time = time;
        this.admission = admission;
        PipelinedConnection.Timeouts timeouts = new PipelinedConnection.Timeouts(
                settings.openTimeout(), settings.operationTimeout(), settings.responseTimeout());
        connection = new PipelinedConnection("holdfast-redlock-" + source.server(), source, time, timeouts, this);
        guard = new RestartGuard(source.server(), Duration.ofNanos(settings.maxLease()), time);
        evictions = new EvictionGuard(source.server(), settings, time);
        releases = new PendingReleases(index, connection, time);
    }

    /** Starts connecting, and returns a future that completes when the first attempt has ended. */
    CompletableFuture<Void> start() {
        return connection.start();
    }

    String name() {
        return source.server();
    }

    boolean isConnected() {
        return connection.isConnected();
    }

    /** Returns whether a request would be sent at once, and would probably get a prompt response. */
    boolean isResponsive() {
        return connection.isResponsive(settings.nodeTimeout());
    }

    @Override
    public void connected(PipelinedConnection.Handshake handshake) throws BackendException {
        guard.reset();
        NodeInfo info = NodeInfo.of(handshake.readInfo());
        List<String> problems = probed(info);
        if (!problems.isEmpty()) {
            String message = name() + ": " + String.join("; ", problems);
            // A replica may be promoted soon, and a server that two addresses reach may be amid an exchange of them.
            throw info.isReplica() || info.problems().isEmpty()
                    ? BackendException.transientRefusal(message, null)
                    : new BackendException(BackendException.Kind.REFUSED, message, null);
        }
        releases.resend();
    }

    /** Requests INFO without waiting. If the node has become unfit, it reconnects, and the handshake rejects it. */
    void probe() {
        if (!connection.isConnected() || time.nanoTime() - probedAt < MIN_PROBE_INTERVAL) {
            return;
        }
        connection.send(PipelinedRequest.info((response, failure) -> {
            boolean unfit = response instanceof byte[] text
                    ? !probed(new NodeInfo(ServerInfo.parseInfo(new String(text, StandardCharsets.UTF_8)), ""))
                            .isEmpty()
                    : failure != null && failure.kind() == BackendException.Kind.REFUSED;
            if (unfit) {
                connection.reconnect();
            }
        }));
    }

    private List<String> probed(NodeInfo info) {
        probedAt = time.nanoTime();
        guard.probed(info);
        evictions.probed(info);
        return admission.admit(index, info);
    }

    /** Requests this node's vote. A node that a guard excludes is reported as a failure. */
    PipelinedRequest requestVote(
            RedisScript script, QuorumAttempt attempt, byte[][] arguments, ResponseHandler callback) {
        PipelinedRequest request = PipelinedRequest.script(
                script,
                () -> QuorumAttempt.withGuards(arguments, guard.minUptimeSeconds(), evictions.expectedCount()),
                (response, failure) -> {
                    if (response instanceof byte[]) {
                        probe();
                        callback.completed(null, evictions.notVoting());
                        return;
                    }
                    if (response instanceof Long code && code < 0) {
                        callback.completed(null, guard.notVoting(code));
                        return;
                    }
                    if (response != null) {
                        guard.voteResponse(response);
                    }
                    callback.completed(response, failure);
                });
        attempt.setVoteRequest(index, request);
        connection.send(request);
        return request;
    }

    /** Releases a vote, with retries in the background. The callback receives the result of the first try. */
    void release(QuorumAttempt attempt, byte[][] arguments, ResponseHandler callback) {
        releases.release(attempt, arguments, callback);
    }

    /** Runs a script once. */
    PipelinedRequest run(RedisScript script, byte[][] arguments, ResponseHandler callback) {
        PipelinedRequest request = PipelinedRequest.script(script, () -> arguments, callback);
        connection.send(request);
        return request;
    }

    /** Sends several requests in one write. */
    void send(List<PipelinedRequest> requests) {
        connection.send(requests);
    }

    void cancel(PipelinedRequest request) {
        connection.cancel(request);
    }

    /** Returns the failure to report for a request that has not completed. */
    BackendException timeout(@Nullable PipelinedRequest request) {
        if (request != null && request.mayHaveRun()) {
            return RedisErrors.noReply(name(), request.toString(), true, null);
        }
        BackendException failure = connection.connectFailure();
        return failure != null ? failure : RedisErrors.notSent(name(), "no connection was available in time", null);
    }

    /** Fails all requests and closes the connections. Does not block. */
    void stop() {
        releases.close();
        connection.stop();
        source.close();
    }

    void awaitTermination(long deadline) {
        connection.awaitTermination(deadline);
    }

    @Override
    public String toString() {
        return name();
    }
}
