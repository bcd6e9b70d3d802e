package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.client.RedisScript.utf8;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.redis.client.KeyScan;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.spi.BackendException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/** Serves an operator's requests: inspects and lists locks, and raises the token counters. Thread-safe. */
final class RedisAdmin {
    private static final RedisScript RAISE_TOKENS = new RedisScript(RedisAdmin.class, "raise-tokens", 1);
    private static final RedisScript INSPECT_FAIR = new RedisScript(RedisAdmin.class, "fair-inspect", 1, "server");

    private final RedisConnector connector;
    private final RedisKeys keys;
    private final RedisLayout layout;

    RedisAdmin(RedisConnector connector, RedisKeys keys) {
        this.connector = connector;
        this.keys = keys;
        layout = keys.layout();
    }

    LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        String key = keys.lock(name);
        LockStatus status = storedStatus(name, deadline);
        if (isHeldByGroup(status)) {
            status = withFirstReader(status, connector.run(RedisReaders.INSPECT, deadline, readerArguments(key)));
        }
        return layout.storesWaiters()
                ? RedisReplies.withFairWaiters(status, connector.run(INSPECT_FAIR, deadline, fairArguments(key)))
                : status;
    }

    /** Returns the live readers of a lock, by token. */
    List<LockStatus.Holder> readers(String name, long deadline) throws BackendException, InterruptedException {
        return isHeldByGroup(storedStatus(name, deadline))
                ? RedisReplies.readers(connector.run(RedisReaders.INSPECT, deadline, readerArguments(keys.lock(name))))
                : List.of();
    }

    /** Reads only the lock's key, which needs no further permission and works while a Cluster moves the slot. */
    private LockStatus storedStatus(String name, long deadline) throws BackendException, InterruptedException {
        Reply reply = connector.run(layout.inspect, deadline, inspectArguments(keys.lock(name)));
        return RedisReplies.status(name, layout, reply);
    }

    private boolean isHeldByGroup(LockStatus status) {
        return layout == RedisLayout.HOLDFAST
                && status.holder()
                        .filter(holder -> holder.id().startsWith(RedisReaders.GROUP_PREFIX))
                        .isPresent();
    }

    /** Replaces a group by its first reader. If the group has no readers any more, the response is a newer status. */
    private LockStatus withFirstReader(LockStatus status, Reply reply) throws BackendException {
        List<LockStatus.Holder> readers = RedisReplies.readers(reply);
        return readers.isEmpty()
                ? RedisReplies.status(status.name(), layout, reply)
                : new LockStatus(status.name(), Optional.of(readers.get(0)), status.waiters());
    }

    Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
        if (!layout.hasKeyPrefix()) {
            return Optional.empty();
        }
        Map<String, LockStatus> byKey = new TreeMap<>();
        for (NodeConnector primary : connector.primaries(deadline)) {
            inspectAllOn(primary, byKey, deadline);
        }
        return Optional.of(byKey.values().stream()
                .filter(status -> status.holder().isPresent())
                .toList());
    }

    private void inspectAllOn(NodeConnector primary, Map<String, LockStatus> byKey, long deadline)
            throws BackendException, InterruptedException {
        for (KeyScan scan = new KeyScan(keys.names()); !scan.isComplete(); ) {
            List<String> page = scan.next(primary, deadline);
            List<Reply> replies = runAll(
                    layout.inspect, page.stream().map(this::inspectArguments).toList(), deadline);
            List<Reply> fairQueues =
                    runAll(INSPECT_FAIR, page.stream().map(this::fairArguments).toList(), deadline);
            Map<String, LockStatus> statuses = new HashMap<>();
            for (int i = 0; i < page.size(); i++) {
                statuses.put(page.get(i), RedisReplies.status(keys.names().name(page.get(i)), layout, replies.get(i)));
            }
            replaceGroups(statuses, deadline);
            for (int i = 0; i < page.size(); i++) {
                LockStatus status = Objects.requireNonNull(statuses.get(page.get(i)));
                byKey.put(page.get(i), RedisReplies.withFairWaiters(status, fairQueues.get(i)));
            }
        }
    }

    /** A group stays if its reader list cannot be read, so that one migrating lock does not fail the whole listing. */
    private void replaceGroups(Map<String, LockStatus> byKey, long deadline)
            throws BackendException, InterruptedException {
        List<Map.Entry<String, LockStatus>> groups = byKey.entrySet().stream()
                .filter(entry -> isHeldByGroup(entry.getValue()))
                .toList();
        List<RedisConnector.Outcome> outcomes = connector.runEach(
                RedisReaders.INSPECT,
                groups.stream().map(group -> readerArguments(group.getKey())).toList(),
                deadline);
        for (int i = 0; i < groups.size(); i++) {
            Reply reply = outcomes.get(i).reply();
            if (reply != null) {
                groups.get(i).setValue(withFirstReader(groups.get(i).getValue(), reply));
            }
        }
    }

    private byte[][] readerArguments(String key) {
        return new byte[][] {utf8(key), utf8(keys.names().readerList(key)), utf8(layout.releaseChannel(key))};
    }

    private byte[][] inspectArguments(String key) {
        return new byte[][] {utf8(key), utf8(layout.releaseChannel(key))};
    }

    private byte[][] fairArguments(String key) {
        return new byte[][] {utf8(keys.names().fairQueue(key))};
    }

    void raiseCounters(long floor, long deadline) throws BackendException, InterruptedException {
        byte[] value = utf8(Long.toString(floor));
        runAll(
                RAISE_TOKENS,
                keys.counters().stream()
                        .map(counter -> new byte[][] {counter, value})
                        .toList(),
                deadline);
    }

    /** Runs a script for each call, and throws the first failure. */
    private List<Reply> runAll(RedisScript script, List<byte[][]> calls, long deadline)
            throws BackendException, InterruptedException {
        List<Reply> replies = new ArrayList<>();
        for (RedisConnector.Outcome outcome : connector.runEach(script, calls, deadline)) {
            Reply reply = outcome.reply();
            if (reply == null) {
                throw Objects.requireNonNull(outcome.failure());
            }
            replies.add(reply);
        }
        return replies;
    }
}
