package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.baomidou.dynamic.datasource.DynamicRoutingDataSource;
import com.baomidou.dynamic.datasource.annotation.DSTransactional;
import com.baomidou.dynamic.datasource.aop.DynamicDataSourceAnnotationAdvisor;
import com.baomidou.dynamic.datasource.aop.DynamicLocalTransactionInterceptor;
import com.baomidou.dynamic.datasource.tx.DsPropagation;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.spring.internal.connection.HoldfastProperties;
import dev.holdfast.spring.internal.lifecycle.LockClientStartup;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.aop.Advisor;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Tests annotated methods with the transactions of baomidou's dynamic-datasource. The stock begins at 10. */
@Timeout(60)
class DynamicDataSourceIT {
    @AutoClose
    private static final Node SERVER = SqlServers.postgres("test");

    @AutoClose
    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

    private final JdbcTemplate sql;
    private final Calls calls;

    static class Calls {
        @DSTransactional
        public void inTransaction(Runnable work) {
            work.run();
        }

        @DSTransactional
        @DistributedLock(name = "#name")
        public void locked(String name, Runnable work) {
            work.run();
        }

        @DSTransactional(propagation = DsPropagation.REQUIRES_NEW)
        @DistributedLock(name = "x")
        public void lockedSeparately(Runnable work) {
            work.run();
        }
    }

    DynamicDataSourceIT() {
        DynamicRoutingDataSource routing = new DynamicRoutingDataSource(List.of());
        String url = "jdbc:postgresql://" + LockOptions.show(SERVER.published()) + "/postgres";
        routing.addDataSource("master", new DriverManagerDataSource(url, "postgres", "test"));
        sql = new JdbcTemplate(routing);
        sql.execute("DROP TABLE IF EXISTS item; CREATE TABLE item AS SELECT 10 AS stock");
        context.getEnvironment()
                .getPropertySources()
                .addFirst(new MapPropertySource("test", Map.of("holdfast.transactions.ignore", "mail:*")));
        context.registerBean(LockClient.class, () -> LockProviders.open("memory://" + UUID.randomUUID()));
        context.registerBean(
                Advisor.class,
                () -> new DynamicDataSourceAnnotationAdvisor(
                        new DynamicLocalTransactionInterceptor(true), DSTransactional.class),
                definition -> definition.setRole(BeanDefinition.ROLE_INFRASTRUCTURE));
        context.register(LockAnnotationConfiguration.class, Calls.class);
        context.registerBean(
                LockClientStartup.class,
                () -> new LockClientStartup(
                        context.getBeanFactory(), new HoldfastProperties(context.getEnvironment())));
        context.registerBean(LockClientStartup.DATABASE_INITIALIZED, Object.class);
        context.refresh();
        calls = context.getBean(Calls.class);
    }

    @Test
    void aNewLockInACallersTransactionIsRefusedBeforeTheWork() {
        AtomicInteger seenByRival = new AtomicInteger();
        Runnable rivalReads = () -> calls.locked("x", () -> seenByRival.set(stock()));
        Throwable refusal = catchThrowable(() -> calls.inTransaction(() -> {
            calls.locked("x", this::sell);
            Background.start(Executors.callable(rivalReads)).join();
        }));
        assertThat(seenByRival)
                .as("the stock that a rival read before the commit")
                .hasValue(0);
        assertThat(refusal)
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("inside a caller's @DSTransactional");
        calls.locked("x", this::sell);
        assertThat(stock()).isEqualTo(9);
    }

    @Test
    void aLockFromTheClientMustPrecedeTheTransaction() {
        Lock lock = context.getBean(LockClient.class).asLock(LockRequest.of("x"));
        assertThatThrownBy(() -> calls.inTransaction(lock::lock)).hasMessageContaining("Take the lock before");
        lock.lock();
        try {
            calls.inTransaction(this::sell);
        } finally {
            lock.unlock();
        }
        assertThat(stock()).isEqualTo(9);
    }

    @Test
    void aLockOnTheMethodThatBeginsTheTransactionIsReentered() {
        calls.locked("x", () -> calls.locked("x", this::sell));
        assertThat(stock()).isEqualTo(9);
    }

    @Test
    void aNewTransactionAndAnIgnoredLockAreAdmitted() {
        calls.inTransaction(() -> {
            calls.lockedSeparately(this::sell);
            calls.locked("mail:1", this::sell);
        });
        assertThat(stock()).isEqualTo(8);
    }

    private void sell() {
        sql.update("UPDATE item SET stock = ?", stock() - 1);
    }

    private int stock() {
        return Objects.requireNonNull(sql.queryForObject("SELECT stock FROM item", Integer.class));
    }
}
