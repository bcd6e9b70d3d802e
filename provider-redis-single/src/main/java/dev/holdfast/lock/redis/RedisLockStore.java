package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.client.RedisScript.utf8;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.redis.RedisHoldScript.Call;
import dev.holdfast.lock.redis.RedisHoldScript.Owner;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.redis.client.ScriptRunner;
import dev.holdfast.lock.redis.client.topology.ReplicaWait;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.RenewTogether.Renewal;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

/** Renews, checks and releases the locks of one namespace by running the layout's Lua scripts. Thread-safe. */
final class RedisLockStore {
    /** Sends one script. */
    interface Request {
        Reply send() throws BackendException, InterruptedException;
    }

    private final RedisConnector connector;
    private final ScriptRunner replicated;
    private final RedisLossCheck lossCheck;
    private final RedisKeys keys;
    private final RedisLayout layout;

    RedisLockStore(
            RedisConnector connector, RedisSettings settings, RedisKeys keys, ReplicaWait replicas, TimeSource time) {
        this.connector = connector;
        replicated = replicas.runner();
        this.keys = keys;
        layout = keys.layout();
        RedisRecentReleases released = new RedisRecentReleases(connector, settings, this::releaseCall, time);
        lossCheck = new RedisLossCheck(connector, settings, released, time);
    }

    /**
     * Fails now rather than at the first lock if the user may not run scripts on the namespace's keys or publish.
     * The script takes the path of a renewal, whose classes must not be first initialized while the heap is full.
     */
    void requirePermissions(String key, long deadline) throws BackendException, InterruptedException {
        List<Call> calls = List.of(new Call(new Owner(key, null, key), List.of()));
        BackendException failure =
                layout.check.runEach(connector, calls, deadline).get(0).failure();
        if (failure != null) {
            throw failure;
        }
        connector.publish(layout.releaseChannel(key), deadline);
    }

    /** Returns the runner for scripts that grant or renew a lock, which waits for {@code wait-replicas} replicas. */
    ScriptRunner replicated() {
        return replicated;
    }

    RedisLossCheck lossCheck() {
        return lossCheck;
    }

    /** Releases a lock that this client was granted. */
    ReleaseOutcome release(RedisHold hold, long deadline) throws BackendException, InterruptedException {
        return releaseOutcome(
                lossCheck.end(hold, () -> layout.release.run(connector, releaseCall(hold.owner()), deadline)));
    }

    /** Releases the lock if this owner holds it. */
    ReleaseOutcome release(Owner owner, long deadline) throws BackendException, InterruptedException {
        lossCheck.forget(owner.id());
        return releaseOutcome(layout.release.run(connector, releaseCall(owner), deadline));
    }

    /** Like {@link #release(Owner, long)}, for an operator, who can name a key that is no lock. */
    ReleaseOutcome revoke(Owner owner, long deadline) throws BackendException, InterruptedException {
        lossCheck.forget(owner.id());
        Call call = new Call(owner, List.of(layout.releaseChannel(owner.key()), sharded(), "revoke"));
        return releaseOutcome(layout.release.run(connector, call, deadline));
    }

    private static ReleaseOutcome releaseOutcome(Reply reply) throws BackendException {
        return RedisReplies.integer(reply) == 1 ? ReleaseOutcome.RELEASED : ReleaseOutcome.NOT_HELD;
    }

    private Call releaseCall(Owner owner) {
        return new Call(owner, List.of(layout.releaseChannel(owner.key()), sharded()));
    }

    void expireAfter(RedisHold hold, Duration remaining, long deadline) throws BackendException, InterruptedException {
        connector.run(
                layout.expire,
                deadline,
                utf8(hold.key()),
                utf8(hold.ownerId()),
                utf8(Long.toString(Deadlines.ceilMillis(remaining))),
                utf8(layout.releaseChannel(hold.key())),
                utf8(sharded()));
    }

    private String sharded() {
        return keys.hasShardChannels() ? "sharded" : "";
    }

    HoldState check(RedisHold hold, long deadline) throws BackendException, InterruptedException {
        return holdState(hold, layout.check.run(connector, new Call(hold.owner(), List.of()), deadline));
    }

    HoldState renew(RedisHold hold, Duration lease, long deadline) throws BackendException, InterruptedException {
        return holdState(hold, layout.renew.run(replicated, renewCall(hold, lease), deadline));
    }

    List<HoldState> renewAll(List<Renewal> renewals, long deadline) throws InterruptedException {
        List<Call> calls = renewals.stream()
                .map(renewal -> renewCall((RedisHold) renewal.hold(), renewal.lease()))
                .toList();
        List<RedisConnector.Outcome> outcomes = layout.renew.runEach(replicated, calls, deadline);
        return IntStream.range(0, calls.size())
                .mapToObj(i -> holdState((RedisHold) renewals.get(i).hold(), outcomes.get(i)))
                .toList();
    }

    private static Call renewCall(RedisHold hold, Duration lease) {
        return new Call(hold.owner(), List.of(Long.toString(lease.toMillis())));
    }

    private HoldState holdState(RedisHold hold, Reply reply) throws BackendException {
        HoldState state = RedisReplies.holdState(reply);
        if (state instanceof HoldState.Lost) {
            lossCheck.forget(hold.ownerId());
        }
        return state;
    }

    private HoldState holdState(RedisHold hold, RedisConnector.Outcome outcome) {
        Reply reply = outcome.reply();
        if (reply == null) {
            return new HoldState.Unknown(Objects.requireNonNull(outcome.failure()));
        }
        try {
            return holdState(hold, reply);
        } catch (BackendException e) {
            return new HoldState.Unknown(e);
        }
    }

    static byte[] millis(Duration duration) {
        return utf8(Long.toString(duration.toMillis()));
    }
}
