package dev.holdfast.lock.bench.verdicts;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.tck.LockAdapter;
import java.net.InetSocketAddress;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.jdbc.core.JdbcTemplate;

/** ShedLock, with the lease as {@code lockAtMostFor}. */
final class ShedLockAdapter implements LockAdapter {
    private final LockProvider provider;
    private final AutoCloseable connections;
    private final Map<String, SimpleLock> locks = new ConcurrentHashMap<>();

    /** Uses Redis. */
    ShedLockAdapter(InetSocketAddress server, String safeUpdate) {
        this(SpringRedis.connect(server), Boolean.parseBoolean(safeUpdate));
    }

    ShedLockAdapter(LettuceConnectionFactory redis, boolean safeUpdate) {
        provider = new RedisLockProvider.Builder(redis).safeUpdate(safeUpdate).build();
        connections = redis::destroy;
    }

    /** Uses PostgreSQL. */
    ShedLockAdapter(InetSocketAddress server) throws SQLException {
        HikariDataSource pool = Server.pool(server);
        provider = jdbc(pool);
        connections = pool;
    }

    /** Returns a provider with its own owner. The default owner is the host name, which all clients here share. */
    static LockProvider jdbc(HikariDataSource pool) {
        return new JdbcTemplateLockProvider(JdbcTemplateLockProvider.Configuration.builder()
                .withJdbcTemplate(new JdbcTemplate(pool))
                .withLockedByValue(UUID.randomUUID().toString())
                .usingDbTime()
                .build());
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) {
        return keep(owner, provider.lock(new LockConfiguration(Instant.now(), name, lease, Duration.ZERO)));
    }

    /** ShedLock invalidates a lock object in {@code extend}, and returns a new one on success. */
    @Override
    public boolean extend(String name, String owner, Duration lease) {
        return keep(owner, Objects.requireNonNull(locks.get(owner)).extend(lease, Duration.ZERO));
    }

    private boolean keep(String owner, Optional<SimpleLock> lock) {
        lock.ifPresent(granted -> locks.put(owner, granted));
        return lock.isPresent();
    }

    @Override
    public void unlock(String name, String owner) {
        Objects.requireNonNull(locks.remove(owner)).unlock();
    }

    @Override
    public void close() throws Exception {
        connections.close();
    }
}
