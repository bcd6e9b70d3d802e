package tutorial;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.PollingBackend;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;

/** Stores the owner ID and the token of each lock in a hash that expires. */
final class MiniRedisBackend extends PollingBackend {
    private static final String TAKE = """
            local owner, token = unpack(redis.call('HMGET', KEYS[1], 'owner', 'token'))
            if owner and owner ~= ARGV[1] then return 0 end
            token = token or redis.call('INCR', KEYS[2])
            redis.call('HSET', KEYS[1], 'owner', ARGV[1], 'token', token)
            redis.call('PEXPIRE', KEYS[1], ARGV[2])
            return tonumber(token)""";
    private static final String IF_OWNER = "if redis.call('HGET', KEYS[1], 'owner') ~= ARGV[1] then return 0 end ";
    private static final String OWNS =
            IF_OWNER + "if redis.call('HGET', KEYS[1], 'token') ~= ARGV[2] then return 0 end ";

    private final RedisScripts redis;

    MiniRedisBackend(RedisScripts redis, TimeSource time, Duration pollInterval) {
        super(time, pollInterval, 32);
        this.redis = redis;
    }

    @Override
    protected OptionalLong take(String name, String owner, Duration lease, Duration timeout) throws Exception {
        long token = redis.eval(timeout, TAKE, name, owner, lease.toMillis());
        return token == 0 ? OptionalLong.empty() : OptionalLong.of(token);
    }

    @Override
    protected boolean extend(Grant grant, Duration lease, Duration timeout) throws Exception {
        String script = OWNS + "return redis.call('PEXPIRE', KEYS[1], ARGV[3])";
        return redis.eval(timeout, script, grant.name(), grant.owner(), grant.token(), lease.toMillis()) == 1;
    }

    @Override
    protected boolean owns(Grant grant, Duration timeout) throws Exception {
        return redis.eval(timeout, OWNS + "return 1", grant.name(), grant.owner(), grant.token()) == 1;
    }

    @Override
    protected boolean free(String name, String owner, Duration timeout) throws Exception {
        return redis.eval(timeout, IF_OWNER + "return redis.call('DEL', KEYS[1])", name, owner) == 1;
    }

    @Override
    public Observed observed() {
        return new Observed(MiniRedisProvider.GUARANTEES, List.of(Observed.ASSUMED + "Redis does not evict keys"));
    }

    @Override
    public void close() {
        redis.close();
    }
}
