package dev.holdfast.examples;

import java.time.Duration;
import java.util.List;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisException;

/** The textbook Redlock on independent Redis nodes. It does not use Holdfast. */
final class Redlock {
    private final List<SetNxLock> nodes;
    private final int quorum;

    Redlock(List<? extends UnifiedJedis> clients, int quorum) {
        nodes = clients.stream().map(SetNxLock::new).toList();
        this.quorum = quorum;
    }

    boolean acquire(String key, String owner, Duration ttl) {
        long from = System.nanoTime();
        int votes = 0;
        for (SetNxLock node : nodes) {
            try {
                votes += node.acquire(key, owner, ttl) ? 1 : 0;
            } catch (JedisException e) {
                // A node that fails does not vote.
            }
        }
        if (votes >= quorum && System.nanoTime() - from < ttl.toNanos()) {
            return true;
        }
        release(key, owner);
        return false;
    }

    void release(String key, String owner) {
        for (SetNxLock node : nodes) {
            try {
                node.release(key, owner);
            } catch (JedisException e) {
                // The key expires on that node.
            }
        }
    }
}
