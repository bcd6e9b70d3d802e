package dev.holdfast.spring.transactions;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.HoldfastAutoConfiguration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import javax.sql.DataSource;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;

/** One instance of an application that sells an item under the lock {@code item}. */
final class Instance implements AutoCloseable {
    static final LockRequest ITEM = LockRequest.of("item");

    final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    final HikariDataSource pool = new HikariDataSource();
    final DataSource source;
    final JdbcTemplate jdbc;
    final LockClient locks;
    final Calls calls;
    final Locked locked;

    @EnableTransactionManagement
    static class Transactions {}

    /** What a test changes in an instance before it starts. */
    static final class Setup {
        final Map<String, Object> properties = new HashMap<>();
        Consumer<HikariDataSource> pool = pool -> {};
        UnaryOperator<DataSource> source = UnaryOperator.identity();

        /** Registers the transaction manager, and any further beans. */
        Consumer<Instance> beans = app -> app.context.registerBean(
                PlatformTransactionManager.class, () -> new DataSourceTransactionManager(app.source));

        /** Gives the instance this client instead of the one of its URI. */
        void client(LockClient client) {
            beans = beans.andThen(app -> app.context.registerBean(LockClient.class, () -> client));
        }
    }

    Instance(String jdbcUrl, String lockUri, Consumer<Setup> change) {
        Setup setup = new Setup();
        setup.properties.put("holdfast.uri", lockUri);
        setup.properties.put("holdfast.fence.initialize-schema", "always");
        change.accept(setup);
        pool.setJdbcUrl(jdbcUrl);
        pool.setMinimumIdle(0);
        setup.pool.accept(pool);
        source = setup.source.apply(pool);
        jdbc = new JdbcTemplate(source);
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", setup.properties));
        setup.beans.accept(this);
        context.register(Transactions.class, HoldfastAutoConfiguration.class, Calls.class, Locked.class);
        if (lockUri.startsWith("memory:")) {
            context.register(Reader.class);
        }
        context.refresh();
        locks = context.getBean(LockClient.class);
        calls = context.getBean(Calls.class);
        locked = context.getBean(Locked.class);
    }

    int stock() {
        return Objects.requireNonNull(jdbc.queryForObject("SELECT stock FROM item WHERE id = 1", Integer.class));
    }

    void store(int stock) {
        jdbc.update("UPDATE item SET stock = ? WHERE id = 1", stock);
    }

    /** Reads the stock and writes it back, which loses an update unless a lock protects both. */
    void sell() {
        store(stock() - 1);
    }

    /** Runs the work under the lock from the client. */
    void run(Work work) throws Exception {
        locks.run(ITEM, lease -> work.run());
    }

    @Override
    public void close() {
        context.close();
        pool.close();
    }
}
