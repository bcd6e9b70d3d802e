package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.spring.shop.Item;
import dev.holdfast.spring.shop.Items;
import dev.holdfast.spring.shop.Postgres;
import dev.holdfast.spring.shop.Shop;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.Id;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import javax.sql.DataSource;
import org.hibernate.context.spi.CurrentTenantIdentifierResolver;
import org.hibernate.engine.jdbc.connections.spi.AbstractDataSourceBasedMultiTenantConnectionProviderImpl;
import org.hibernate.envers.Audited;
import org.hibernate.envers.RevisionEntity;
import org.hibernate.envers.RevisionListener;
import org.hibernate.envers.RevisionNumber;
import org.hibernate.envers.RevisionTimestamp;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.hibernate.autoconfigure.HibernatePropertiesCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests fenced methods beside Envers, read replicas and tenant schemas, in applications with Hibernate on PostgreSQL. */
class FencedHibernateIT {
    private static Postgres server;

    @BeforeAll
    static void start() throws Exception {
        server = Postgres.start();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static SpringApplicationBuilder shop(String database, Class<?>... beans) {
        return Shop.withoutServers(beans)
                .sources(FencedInstance.Calls.class)
                .properties(server.createDatabase(database))
                .properties(
                        "holdfast.fence.initialize-schema=always",
                        // A call that waits for itself fails instead of hanging.
                        "spring.datasource.hikari.connection-init-sql=SET lock_timeout = '20s'");
    }

    private static JdbcTemplate observer(String database) {
        return new JdbcTemplate(server.dataSource(database));
    }

    @Entity(name = "article")
    @Audited
    static class Article {
        @Id
        long id;
    }

    @Entity(name = "revision")
    @RevisionEntity(AuditLog.class)
    static class Revision {
        @Id
        @GeneratedValue
        @RevisionNumber
        long id;

        @RevisionTimestamp
        long createdAt;
    }

    /** Envers calls this listener inside Hibernate's commit. */
    static class AuditLog implements RevisionListener {
        private final ObjectProvider<AuditWriter> writer;

        AuditLog(ObjectProvider<AuditWriter> writer) {
            this.writer = writer;
        }

        @Override
        public void newRevision(Object revision) {
            writer.getObject().write();
        }
    }

    public static class AuditWriter {
        @Autowired
        JdbcTemplate jdbc;

        @Bean
        static PersistenceManagedTypes entities() {
            return PersistenceManagedTypes.of(Item.class.getName(), Article.class.getName(), Revision.class.getName());
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void write() {
            jdbc.update("INSERT INTO item (id, stock) VALUES (1, 0)");
        }
    }

    @Test
    void anEnversListenerCommitsItsOwnTransaction() {
        try (var shop = shop("audited", AuditWriter.class)
                .properties("spring.jpa.hibernate.ddl-auto=update")
                .run()) {
            shop.getBean(FencedInstance.Calls.class)
                    .fenced(() -> shop.getBean(EntityManager.class).persist(new Article()));
        }
        assertThat(observer("audited").queryForList("SELECT * FROM article, article_aud, item"))
                .hasSize(1);
    }

    /** The row lock of the outer transaction ends with its session, so the inner one needs its own. */
    @Test
    void aTransactionInsideACommitIsRejectedIfTheOuterSessionHasEnded() {
        server.createDatabase("killed");
        String url = server.url("killed") + "?user=" + Postgres.USER + "&password=" + Postgres.PASSWORD;
        try (FencedInstance first = new FencedInstance(url, false, pool -> {});
                FencedInstance second = new FencedInstance(url, false, pool -> {})) {
            first.jdbc.execute("CREATE TABLE item (id BIGINT, stock INT); INSERT INTO item VALUES (1, 100)");
            List<Throwable> rejections = new ArrayList<>();
            first.beforeNextCommit(() -> {
                int session = first.jdbc.queryForObject("SELECT pg_backend_pid()", Integer.class);
                second.jdbc.execute("SELECT pg_terminate_backend(" + session + ")");
                Runnable overtake = () -> Background.start(Executors.callable(() -> second.calls.fenced(() -> {})))
                        .join();
                rejections.add(catchThrowable(
                        () -> first.transaction(Propagation.REQUIRES_NEW, () -> first.sell(1, overtake))));
            });
            assertThatThrownBy(() -> first.calls.fenced(() -> {})).isInstanceOf(RuntimeException.class);
            assertThat(rejections).singleElement().isInstanceOf(LeaseLostException.class);
            assertThat(second.stock(1)).isEqualTo(100);
        }
    }

    /** Routes by the read-only flag. Sessions that refuse writes stand for the replica. */
    static class Replicas {
        @Bean
        DataSource dataSource(Environment environment) {
            String url = environment.getRequiredProperty("spring.datasource.url");
            AbstractRoutingDataSource routing = new AbstractRoutingDataSource() {
                @Override
                protected Object determineCurrentLookupKey() {
                    return TransactionSynchronizationManager.isCurrentTransactionReadOnly();
                }
            };
            routing.setTargetDataSources(Map.of(
                    false, new DriverManagerDataSource(url, Postgres.USER, Postgres.PASSWORD),
                    true,
                            new DriverManagerDataSource(
                                    url + "?options=-c%20default_transaction_read_only=on",
                                    Postgres.USER,
                                    Postgres.PASSWORD)));
            routing.afterPropertiesSet();
            return new LazyConnectionDataSourceProxy(routing);
        }
    }

    @Test
    void theClaimOfAReadOnlyCallerGoesToThePrimary() {
        try (var shop = shop("routed", Replicas.class).run()) {
            JdbcTemplate jdbc = shop.getBean(JdbcTemplate.class);
            jdbc.update("INSERT INTO item (id, stock) VALUES (1, 100)");
            TransactionTemplate reading = new TransactionTemplate(shop.getBean(PlatformTransactionManager.class));
            reading.setReadOnly(true);
            reading.executeWithoutResult(status -> {
                assertThat(jdbc.queryForObject("SHOW default_transaction_read_only", String.class))
                        .isEqualTo("on");
                shop.getBean(FencedInstance.Calls.class)
                        .inNewTransaction(() -> jdbc.update("UPDATE item SET stock = stock - 1"));
                assertThat(TransactionSynchronizationManager.isCurrentTransactionReadOnly())
                        .isTrue();
            });
            assertThat(jdbc.queryForList("SELECT * FROM holdfast_fence")).isEmpty();
            assertThat(jdbc.queryForObject("SELECT stock FROM item", Integer.class))
                    .isEqualTo(99);
        }
    }

    /** Hibernate's schema-per-tenant mode, with one tenant. */
    @SuppressWarnings("serial")
    static class Tenants extends AbstractDataSourceBasedMultiTenantConnectionProviderImpl<String>
            implements CurrentTenantIdentifierResolver<String>, HibernatePropertiesCustomizer {
        @Autowired
        transient DataSource source;

        @Override
        protected DataSource selectAnyDataSource() {
            return source;
        }

        @Override
        protected DataSource selectDataSource(String tenant) {
            return source;
        }

        @Override
        public Connection getConnection(String tenant) throws SQLException {
            Connection connection = source.getConnection();
            connection.setSchema(tenant);
            return connection;
        }

        @Override
        public void releaseConnection(String tenant, Connection connection) throws SQLException {
            connection.setSchema("public");
            connection.close();
        }

        @Override
        public String resolveCurrentTenantIdentifier() {
            return "acme";
        }

        @Override
        public boolean validateExistingCurrentSessions() {
            return false;
        }

        @Override
        public void customize(Map<String, Object> properties) {
            properties.put("hibernate.multi_tenant_connection_provider", this);
            properties.put("hibernate.tenant_identifier_resolver", this);
        }
    }

    @Test
    @Tag("full")
    void aTenantsSchemaNeedsAViewOfTheTable() {
        try (var shop = shop("tenants", Tenants.class).run()) {
            JdbcTemplate observer = observer("tenants");
            observer.execute(
                    "CREATE SCHEMA acme; CREATE TABLE acme.item AS SELECT 1::bigint id, 100 stock, 0::bigint last_token");
            FencedInstance.Calls calls = shop.getBean(FencedInstance.Calls.class);
            Runnable sell =
                    () -> shop.getBean(Items.class).findById(1L).orElseThrow().sell(1);
            assertThatThrownBy(() -> calls.fenced(sell)).hasMessageContaining("no table holdfast_fence");
            observer.execute("CREATE TABLE acme.holdfast_fence (LIKE public.holdfast_fence)");
            assertThatThrownBy(() -> calls.fenced(sell)).hasMessageContaining("another holder has claimed");

            observer.execute(
                    "DROP TABLE acme.holdfast_fence; CREATE VIEW acme.holdfast_fence AS SELECT * FROM public.holdfast_fence");
            calls.fenced(sell);
            shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> calls.fenced(sell));
            assertThatThrownBy(() -> calls.fenced(() -> {
                        sell.run();
                        observer.update("UPDATE holdfast_fence SET claim_id = 'another holder'");
                    }))
                    .isInstanceOf(LeaseLostException.class);
            assertThat(observer.queryForObject("SELECT stock FROM acme.item", Integer.class))
                    .isEqualTo(98);
        }
    }
}
