package dev.holdfast.lock.bench.verdicts;

import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.testing.redis.RedisProcess;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.util.concurrent.Callable;

/** A Sentinel failover to a replica that was connected, but has missed the last writes. */
final class StalledReplica implements Injection {
    private static final String FILLER = "filler";

    private final RedisSentinels redis;
    private final RedisProcess primary;

    StalledReplica(RedisSentinels redis) throws Exception {
        this.redis = redis;
        primary = redis.primary();
        primary.call("SET", FILLER, "");
        redis.awaitAcknowledgement(primary);
    }

    @Override
    public String name() {
        return "replication stalls, the primary is killed, and the Sentinels promote the replica";
    }

    @Override
    public void strike(Callable<?> last) throws Exception {
        redis.awaitReplication(primary);
        redis.stallReplication(primary, FILLER);
        try {
            last.call();
        } finally {
            redis.replaceStalledPrimary(primary);
        }
    }

    @Override
    public boolean hasStruck() {
        return redis.primary() != primary
                && redis.primary().call("STRLEN", FILLER).equals("0");
    }

    @Override
    public void heal() throws Exception {
        redis.heal();
    }
}
