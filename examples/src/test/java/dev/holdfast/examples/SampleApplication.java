package dev.holdfast.examples;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.jdbc.JdbcTokenGuard;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.nodes.Node;
import io.lettuce.core.RedisURI;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.apache.curator.framework.CuratorFramework;
import org.h2.jdbcx.JdbcDataSource;
import org.jspecify.annotations.Nullable;
import org.redisson.api.RedissonClient;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Mono;
import redis.clients.jedis.RedisClient;

/** Declares the variables and methods that documentation samples use. {@link SamplesTest} adds the imports. */
public abstract class SampleApplication {
    protected final String uri = "memory://samples";
    protected final int sku = 42;
    protected final int n = 3;
    protected final Repository repository = new Repository();
    protected final DataSource dataSource = database();
    protected final JdbcTemplate jdbc = new JdbcTemplate(dataSource);
    protected final TransactionTemplate transactions = new TransactionTemplate(new JdbcTransactionManager(dataSource));
    protected final JdbcTokenGuard inventory = JdbcTokenGuard.on(dataSource, "inventory", "sku");

    // For samples that do not open a client themselves.
    protected final LockClient locks = LockProviders.open(uri);
    protected final MeterRegistry registry = new SimpleMeterRegistry();

    // The application's own clients. Samples that use them are compiled but not run.
    protected @Nullable RedisClient jedisA;
    protected @Nullable RedisClient jedisB;
    protected @Nullable RedisClient jedisC;
    protected io.lettuce.core.@Nullable RedisClient lettuce;
    protected @Nullable RedisURI redisUri;
    protected @Nullable RedissonClient redisson;
    protected @Nullable CuratorFramework curator;
    protected @Nullable Stocks stocks;

    private int reports;

    protected int stock(int sku) {
        return Inventory.unfenced(dataSource).stock(Integer.toString(sku));
    }

    protected void sell(Connection connection, int sku) throws SQLException {
        throw new UnsupportedOperationException();
    }

    protected void transfer(int from, int to) {
        throw new UnsupportedOperationException();
    }

    protected void retryLater(Exception cause) {
        throw new UnsupportedOperationException();
    }

    protected void publish(long token) {
        throw new UnsupportedOperationException();
    }

    protected net.javacrumbs.shedlock.core.LockProvider oldProvider(DataSource source) {
        throw new UnsupportedOperationException();
    }

    protected void report() {
        reports++;
    }

    protected CompletableFuture<String> send(long token) {
        return sendReactive(token).toFuture();
    }

    protected Mono<String> sendReactive(long token) {
        return Mono.just("sent with token " + token);
    }

    /** Returns whether a sample had an effect on the application. */
    final boolean isTouched() {
        return reports > 0
                || repository.updated
                || Inventory.unfenced(dataSource).stock("42") == n;
    }

    /** Checks no token. The starter's {@code FencedSamplesIT} runs the fenced samples on a real table. */
    public static final class Repository {
        private boolean updated;

        public void updateStock(int sku, int stock) {
            updated = true;
        }

        public void updateStock(int sku, int stock, long token) {
            updated = true;
        }
    }

    public interface Stocks {
        Mono<Long> claim(int sku, long token);

        Mono<Integer> find(int sku);

        Mono<Void> update(int sku, int stock);
    }

    private static DataSource database() {
        JdbcDataSource database = new JdbcDataSource();
        database.setURL("jdbc:h2:mem:samples;DB_CLOSE_DELAY=-1");
        Inventory.create(database, "42", 10);
        return database;
    }

    // For the samples on TCK harnesses, which are compiled but not run.

    protected Node node(int number) {
        throw new UnsupportedOperationException();
    }

    protected int findLeaderIndex() {
        throw new UnsupportedOperationException();
    }

    protected LockOptions.Builder options(List<InetSocketAddress> at) {
        throw new UnsupportedOperationException();
    }

    public static final class MyLockProvider implements LockProvider {
        private final LockProvider memory = new MemoryLockProvider();

        @Override
        public String scheme() {
            return "my";
        }

        @Override
        public int spiLevel() {
            return SPI_LEVEL;
        }

        @Override
        public LockGuarantees declared() {
            return memory.declared();
        }

        @Override
        public List<Option<?>> options() {
            return memory.options();
        }

        @Override
        public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
            return memory.open(options, time);
        }
    }

    public static final class MyBackend {
        public static final LockGuarantees GUARANTEES = new MemoryLockProvider().declared();

        private MyBackend() {}

        public static LockBackend connect(List<InetSocketAddress> hosts, String namespace, TimeSource time)
                throws BackendException {
            return new MemoryLockProvider().open(LockOptions.parse("memory:"), time);
        }
    }

    public static final class LaggingReplica implements Injection {
        @Override
        public String name() {
            return "a replica that lags is promoted";
        }

        @Override
        public void strike(Callable<?> last) {}

        @Override
        public boolean hasStruck() {
            return false;
        }
    }
}
