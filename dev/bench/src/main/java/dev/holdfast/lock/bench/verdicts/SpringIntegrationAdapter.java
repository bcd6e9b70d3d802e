package dev.holdfast.lock.bench.verdicts;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.tck.LockAdapter;
import java.net.InetSocketAddress;
import java.sql.SQLException;
import java.time.Duration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.jdbc.lock.DefaultLockRepository;
import org.springframework.integration.jdbc.lock.JdbcLockRegistry;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.integration.support.locks.RenewableLockRegistry;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;

/** Spring Integration's lock registries, with the lease as the time to live. */
final class SpringIntegrationAdapter implements LockAdapter {
    private final RenewableLockRegistry<DistributedLock> registry;
    private final AutoCloseable connections;

    /** Uses Redis. The argument only selects this constructor. */
    SpringIntegrationAdapter(InetSocketAddress address, String redis) {
        this(SpringRedis.connect(address));
    }

    SpringIntegrationAdapter(LettuceConnectionFactory redis) {
        RedisLockRegistry locks = new RedisLockRegistry(redis, "spring");
        registry = locks;
        connections = () -> {
            locks.destroy();
            redis.destroy();
        };
    }

    /** Uses PostgreSQL. */
    SpringIntegrationAdapter(InetSocketAddress address) throws SQLException {
        HikariDataSource pool = Server.pool(address);
        registry = jdbc(pool);
        connections = pool;
    }

    static JdbcLockRegistry jdbc(HikariDataSource pool) {
        DefaultLockRepository repository = new DefaultLockRepository(pool);
        repository.setTransactionManager(new DataSourceTransactionManager(pool));
        repository.afterPropertiesSet();
        repository.afterSingletonsInstantiated();
        return new JdbcLockRegistry(repository);
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) throws InterruptedException {
        return registry.obtain(name).tryLock(Duration.ZERO, lease);
    }

    @Override
    public boolean extend(String name, String owner, Duration lease) {
        try {
            registry.renewLock(name, lease);
            return true;
        } catch (IllegalStateException notHeld) {
            return false;
        }
    }

    @Override
    public void unlock(String name, String owner) {
        registry.obtain(name).unlock();
    }

    @Override
    public void close() throws Exception {
        connections.close();
    }
}
