package dev.holdfast.lock.redis.client.topology;

import static dev.holdfast.lock.redis.client.topology.Queries.command;

import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptRunner;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Implements the option {@code wait-replicas}: a script counts only if enough replicas acknowledge its writes.
 *
 * <p>WAIT follows the script on the same connection, because it covers only that connection's writes. A script that
 * confirms a lock must therefore always write. A shortfall is an unknown outcome, so the engine undoes a grant and does
 * not extend a lease. WAIT blocks its connection, so only a limited number of calls wait at a time: beside a silent
 * replica, releases and the application still get connections. This class is thread-safe.
 */
public final class ReplicaWait {
    /** Requires one replica while a primary has one online, and otherwise none. */
    public static final int AUTO = -1;

    /** The errors of WAIT itself, which follow a script that has run. A demoted primary responds with UNBLOCKED. */
    private static final Pattern WAIT_ERROR = Pattern.compile("(?is)^UNBLOCKED|^ERR WAIT|['`]wait['`]");

    /** The state of one primary. Renewals have their own permits, so that they never wait for a caller. */
    private record Primary(OnlineReplicas replicas, int limit, Semaphore grants, Semaphore renewals) {
        Primary(OnlineReplicas replicas, int limit) {
            this(replicas, limit, new Semaphore(limit, true), new Semaphore(limit, true));
        }
    }

    private final int replicas;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    /** Guarded by the mutex. A primary is forgotten with its connector. */
    private final Map<NodeConnector, Primary> primaries = new WeakHashMap<>();

    /** @param replicas the number of replicas that must acknowledge, or {@link #AUTO} */
    public ReplicaWait(int replicas, TimeSource time) {
        this.replicas = replicas;
        this.time = time;
    }

    /** Returns a runner on the connector whose scripts wait for the replicas. */
    public ScriptRunner on(RedisConnector connector) {
        if (replicas == 0) {
            return connector;
        }
        NodeScripts scripts = new NodeScripts(this, time);
        return connector instanceof RoutedConnector routed
                ? routed.with(scripts)
                : scripts.on((NodeConnector) connector);
    }

    /**
     * Checks that {@link #AUTO} can work on a primary.
     *
     * @throws BackendException with kind REFUSED if the server or an ACL refuses WAIT or INFO
     */
    public void requireSupport(NodeConnector node, long deadline) throws BackendException, InterruptedException {
        if (replicas != AUTO) {
            return;
        }
        try {
            node.exchange("WAIT or INFO", List.of(command("WAIT", "0", "1"), OnlineReplicas.query()), deadline);
        } catch (BackendException e) {
            if (e.isTransient()) {
                throw e;
            }
            throw new BackendException(
                    Kind.REFUSED,
                    e.getMessage() + "; wait-replicas=auto needs both commands: allow them (+wait +info), or set"
                            + " wait-replicas=0 and accept that a failover loses the latest locks",
                    e);
        }
    }

    /**
     * Takes a primary's replicas from a probe.
     *
     * @param sentAt the time source's value before INFO was sent
     */
    public void probed(NodeConnector node, Map<String, String> info, long sentAt) {
        if (replicas == AUTO) {
            primary(node).replicas.update(info, sentAt);
        }
    }

    /** Follows the connector's limit, which changes when the size of an application's pool becomes known. */
    private Primary primary(NodeConnector node) {
        int limit = node.blockingLimit();
        return mutex.get(() -> {
            Primary known = primaries.get(node);
            if (known == null || known.limit != limit) {
                known = new Primary(known == null ? new OnlineReplicas(node.toString(), time) : known.replicas, limit);
                primaries.put(node, known);
            }
            return known;
        });
    }

    /** Returns the number of replicas that must acknowledge a script on this primary now. */
    int required(NodeConnector node, RedisScript script, long deadline) throws BackendException, InterruptedException {
        if (replicas != AUTO) {
            return replicas;
        }
        return primary(node).replicas.exist(node, script.hasPriority(), deadline) ? 1 : 0;
    }

    /** Sends the commands that run a script, and returns their responses once enough replicas have the writes. */
    List<?> exchange(NodeConnector node, RedisScript script, List<byte[][]> commands, long deadline)
            throws BackendException, InterruptedException {
        Primary primary = primary(node);
        Semaphore permits = script.hasPriority() ? primary.renewals : primary.grants;
        // The timed method throws on an interrupted thread even if a permit is free, so the untimed one goes first.
        if (!permits.tryAcquire() && !permits.tryAcquire(deadline - time.nanoTime(), TimeUnit.NANOSECONDS)) {
            throw RedisErrors.notSent(
                    node.toString(), "other requests waited for replicas until the deadline" + remedy(primary), null);
        }
        try {
            // The previous holder of the permit may have found that the replica is gone.
            return exchange(node, script, commands, required(node, script, deadline), deadline);
        } catch (BackendException e) {
            if (e.kind() == Kind.UNCLEAR) {
                primary.replicas.invalidate();
            }
            throw e;
        } finally {
            permits.release();
        }
    }

    private List<?> exchange(
            NodeConnector node, RedisScript script, List<byte[][]> commands, int required, long deadline)
            throws BackendException, InterruptedException {
        // Half of the time, so that the response to WAIT arrives before the deadline. Zero would mean no limit.
        long millis = Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - time.nanoTime()) / 2);
        List<byte[][]> all = new ArrayList<>(commands);
        all.add(command("WAIT", Integer.toString(required), Long.toString(millis)));
        List<?> responses;
        try {
            responses = node.exchangeBlocking(script.toString(), all, script.hasPriority(), deadline);
        } catch (BackendException e) {
            if (WAIT_ERROR.matcher(RedisErrors.errorResponse(e)).find()) {
                throw new BackendException(Kind.UNCLEAR, String.valueOf(e.getMessage()), e);
            }
            throw e;
        }
        int acknowledged = Queries.integer(responses.get(commands.size()));
        if (acknowledged < required) {
            throw new BackendException(
                    Kind.UNCLEAR,
                    "Only " + acknowledged + " of " + required + " required replicas acknowledged " + script + " on "
                            + node + " in time" + remedy(primary(node)),
                    null);
        }
        return responses.subList(0, commands.size());
    }

    private String remedy(Primary primary) {
        return replicas == AUTO
                ? "; locking resumes when a replica responds or all have disconnected: check " + primary.replicas
                : "; check the replicas, or lower wait-replicas";
    }
}
