package dev.holdfast.lock.tck.seeded;

import java.lang.reflect.Field;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import redis.clients.jedis.Connection;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Transaction;
import redis.clients.jedis.args.ExpiryOption;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.params.SetParams;

/** The Redis commands of each operation on one lock. The default case of each method is correct. */
final class RedisCommands implements Commands {
    private static final long PROVISIONAL_MILLIS = 30_000;

    /** Stores the token beside the lock, so that a repeated request returns the same one. */
    private static final String GRANT =
            "local t = redis.call('incr', KEYS[2]) redis.call('set', KEYS[3], t, 'px', 60000)"
                    + " redis.call('set', KEYS[1], ARGV[1], 'px', ARGV[2]) return t";

    private static final String REGRANT = "if redis.call('get', KEYS[1]) == ARGV[1] then"
            + " redis.call('pexpire', KEYS[1], ARGV[2]) return tonumber(redis.call('get', KEYS[3])) end ";
    private static final String IF_FREE = "if redis.call('exists', KEYS[1]) == 1 then return 0 end ";
    private static final String IF_OWNER = "if redis.call('get', KEYS[1]) ~= ARGV[3] then return 0 end ";
    private static final String DELETE = IF_OWNER + "return redis.call('del', KEYS[1], KEYS[3])";
    private static final String EXTEND = IF_OWNER + "return redis.call('pexpire', KEYS[1], ARGV[2])";

    private final RedisVariant variant;
    private final Jedis redis;
    private final LongSupplier clock;
    private String key = "";
    private String counter = "";
    private String lastToken = "";
    private String id = "";
    private long confirmedAt;

    RedisCommands(RedisVariant variant, Jedis redis, LongSupplier clock) {
        this.variant = variant;
        this.redis = redis;
        this.clock = clock;
    }

    static Jedis connect(InetSocketAddress server, int timeoutMillis) {
        return new Jedis(
                new HostAndPort(server.getHostString(), server.getPort()),
                DefaultJedisClientConfig.builder()
                        .autoNegotiateProtocol(false)
                        .timeoutMillis(timeoutMillis)
                        .build());
    }

    @Override
    public void begin(Acquisition acquisition, int timeoutMillis) {
        redis.getConnection().setSoTimeout(timeoutMillis);
        id = acquisition.id;
        key = key(acquisition.namespace, acquisition.name);
        counter = acquisition.namespace + ":counter";
        lastToken = acquisition.namespace + ":token:" + acquisition.name;
        confirmedAt = clock.getAsLong();
    }

    @Override
    public void close() {
        redis.close();
    }

    static String key(String namespace, String name) {
        return namespace + ":lock:" + name;
    }

    @Override
    public long confirmedAt() {
        return confirmedAt;
    }

    @SuppressWarnings("deprecation") // SETNX is the subject of two bugs.
    @Override
    public long acquire(Duration lease) {
        long millis = lease.toMillis();
        return switch (variant) {
            case GUARDED_STEPS -> setIfAbsent(millis) || isOwner(id) ? eval(IF_OWNER + GRANT, millis, id) : 0;
            case SETNX_THEN_EXPIRE -> redis.setnx(key, id) == 1 ? eval(IF_OWNER + GRANT, millis, id) : 0;
            case PIPELINED_SETNX_AND_EXPIRE -> {
                Pipeline pipeline = redis.pipelined();
                var created = pipeline.setnx(key, id);
                var unused = pipeline.pexpire(key, millis, ExpiryOption.NX);
                pipeline.sync();
                yield created.get() == 1 ? eval(IF_OWNER + GRANT, millis, id) : 0;
            }
            case PROVISIONAL_LEASE_THEN_EXPIRE ->
                setIfAbsent(PROVISIONAL_MILLIS) ? eval(IF_OWNER + GRANT, millis, id) : 0;
            case EXISTS_THEN_SET -> redis.exists(key) ? 0 : eval(GRANT, millis, id);
            case UNCONDITIONAL_TAKEOVER -> {
                // Only a release deletes the stored token, so a token without a lock shows an expired holder.
                long token =
                        eval(IF_FREE + "if redis.call('exists', KEYS[3]) == 1 then return -1 end " + GRANT, millis, id);
                yield token < 0 ? eval(GRANT, millis, id) : token;
            }
            case TOKEN_BEFORE_GRANT -> {
                long token = redis.incr(counter);
                yield setIfAbsent(millis) ? token : 0;
            }
            case TOKEN_AFTER_GRANT -> setIfAbsent(millis) ? redis.incr(counter) : 0;
            case TOKEN_READ_AFTER_GRANT ->
                eval(IF_FREE + GRANT, millis, id) > 0 ? Long.parseLong(redis.get(counter)) : 0;
            case TOKEN_AFTER_OWNER_CHECK -> setIfAbsent(millis) && isOwner(id) ? redis.incr(counter) : 0;
            case RETRY_GET_THEN_EXPIRE -> {
                long token = eval(IF_FREE + GRANT, millis, id);
                boolean repeated = token == 0 && isOwner(id) && redis.pexpire(key, millis) == 1;
                yield repeated ? eval(REGRANT + "return 0", millis, id) : token;
            }
            case CONNECTION_OUTLIVES_A_TIMEOUT -> {
                try {
                    yield eval(REGRANT + IF_FREE + GRANT, millis, id);
                } catch (JedisConnectionException e) {
                    keepConnection();
                    yield 0;
                }
            }
            case ACQUIRE_TRUNCATES_TO_SECONDS -> eval(REGRANT + IF_FREE + GRANT, lease.toSeconds() * 1000, id);
            case ACQUIRE_ROUNDS_TO_SECONDS -> eval(REGRANT + IF_FREE + GRANT, (millis + 500) / 1000 * 1000, id);
            case TIMESTAMP_BETWEEN_REQUESTS -> {
                long token = eval(REGRANT + IF_FREE + GRANT, millis, id);
                confirmedAt = clock.getAsLong();
                yield isOwner(id) ? token : 0;
            }
            default -> eval(REGRANT + IF_FREE + GRANT, millis, id);
        };
    }

    @Override
    public boolean renew(Duration lease) {
        long millis = lease.toMillis();
        return switch (variant) {
            case GUARDED_STEPS -> isOwner(id) && eval(EXTEND, millis, id) > 0;
            case RENEW_GET_THEN_EXPIRE -> isOwner(id) && redis.pexpire(key, millis) == 1;
            case RENEW_GET_THEN_SET ->
                isOwner(id) && redis.set(key, id, SetParams.setParams().xx().px(millis)) != null;
            case RENEW_EXPIRE_THEN_GET -> redis.pexpire(key, millis) == 1 && isOwner(id);
            case RENEW_PERSIST_THEN_EXPIRE ->
                eval(IF_OWNER + "return redis.call('persist', KEYS[1])", millis, id) > 0
                        && eval(EXTEND, millis, id) > 0;
            case RENEW_DEL_THEN_SET -> eval(DELETE, millis, id) > 0 && setIfAbsent(millis);
            case RENEW_GET_THEN_EXPIRE_IF_LONGER -> isOwner(id) && redis.pexpire(key, millis, ExpiryOption.GT) == 1;
            case RENEW_TRUNCATES_TO_SECONDS -> eval(EXTEND, lease.toSeconds() * 1000, id) > 0;
            case RENEW_TIMESTAMP_AFTER_RESPONSE -> timestampedAfter(eval(EXTEND, millis, id) > 0);
            default -> eval(EXTEND, millis, id) > 0;
        };
    }

    @Override
    public boolean check() {
        return variant == RedisVariant.CHECK_TIMESTAMP_AFTER_RESPONSE ? timestampedAfter(isOwner(id)) : isOwner(id);
    }

    @Override
    public boolean release() {
        return switch (variant) {
            case GUARDED_STEPS -> releaseInTransaction();
            case RELEASE_GET_THEN_DEL -> isOwner(id) && redis.del(key) == 1;
            case RELEASE_GET_THEN_EXPIRE -> isOwner(id) && redis.pexpire(key, 0) == 1;
            case RELEASE_GETDEL_THEN_RESTORE -> {
                String owner = redis.getDel(key);
                if (owner != null && !owner.equals(id)) {
                    redis.set(key, owner, SetParams.setParams().nx().px(PROVISIONAL_MILLIS));
                }
                yield id.equals(owner);
            }
            default -> eval(DELETE, 0, id) > 0;
        };
    }

    @Override
    public boolean abandon() {
        return variant == RedisVariant.ABANDON_GET_THEN_DEL ? isOwner(id) && redis.del(key) == 1 : release();
    }

    @Override
    public long handOff(Acquisition previous, Duration lease) {
        String from = previous.id;
        long millis = lease.toMillis();
        String swap = IF_OWNER + "redis.call('set', KEYS[1], ARGV[1]%s) return 1";
        return switch (variant) {
            case HANDOFF_GET_THEN_SET -> isOwner(from) ? eval(GRANT, millis, from) : 0;
            case HANDOFF_DEL_THEN_SET -> eval(DELETE, 0, from) > 0 ? eval(GRANT, millis, from) : 0;
            case HANDOFF_SET_THEN_EXPIRE ->
                eval(swap.formatted(""), millis, from) > 0 ? eval(IF_OWNER + GRANT, millis, id) : 0;
            case HANDOFF_THEN_TOKEN ->
                eval(swap.formatted(", 'px', ARGV[2]"), millis, from) > 0 ? redis.incr(counter) : 0;
            case HANDOFF_TRUNCATES_TO_SECONDS -> eval(IF_OWNER + GRANT, lease.toSeconds() * 1000, from);
            case HANDOFF_TIMESTAMP_AFTER_RESPONSE -> timestampedAfter(eval(IF_OWNER + GRANT, millis, from));
            default -> eval(REGRANT + IF_OWNER + GRANT, millis, from);
        };
    }

    /** Removes the mark with which Jedis keeps a later command from reading the response to an earlier one. */
    private void keepConnection() {
        try {
            Field broken = Connection.class.getDeclaredField("broken");
            broken.setAccessible(true);
            broken.setBoolean(redis.getConnection(), false);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("Jedis has changed its Connection class", e);
        }
    }

    private boolean releaseInTransaction() {
        redis.watch(key);
        if (!isOwner(id)) {
            redis.unwatch();
            return false;
        }
        Transaction transaction = redis.multi();
        var unused = transaction.del(key);
        return transaction.exec() != null;
    }

    private <T> T timestampedAfter(T response) {
        confirmedAt = clock.getAsLong();
        return response;
    }

    private boolean setIfAbsent(long millis) {
        return redis.set(key, id, SetParams.setParams().nx().px(millis)) != null;
    }

    private boolean isOwner(String owner) {
        return owner.equals(redis.get(key));
    }

    private long eval(String script, long millis, String expectedOwner) {
        return (Long)
                redis.eval(script, List.of(key, counter, lastToken), List.of(id, Long.toString(millis), expectedOwner));
    }
}
