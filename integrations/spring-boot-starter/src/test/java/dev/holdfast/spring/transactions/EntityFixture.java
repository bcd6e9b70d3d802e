package dev.holdfast.spring.transactions;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.spring.transactions.Entities.Card;
import dev.holdfast.spring.transactions.Entities.Customer;
import dev.holdfast.spring.transactions.Entities.Item;
import dev.holdfast.spring.transactions.Entities.Regular;
import dev.holdfast.spring.transactions.Entities.Sale;
import dev.holdfast.spring.transactions.Entities.Seat;
import dev.holdfast.spring.transactions.Entities.Ticket;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.resource.jdbc.spi.StatementInspector;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.springframework.data.jpa.repository.config.EnableJpaRepositories;
import org.springframework.orm.ObjectOptimisticLockingFailureException;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** An application with Hibernate and Spring Data, and a rival with plain JDBC. Each test begins with item 1 and seat 1. */
@Timeout(120)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class EntityFixture {
    private static final String TABLES =
            "item sale seat customer regular tags visits limits payments bookings card voucher ticket parcel paper notice";

    /** Counts the queries that Hibernate has sent. */
    final AtomicInteger queries = new AtomicInteger();

    Database database;
    Instance app;
    Instance rival;
    EntityManager jpa;
    ItemRepository items;
    EntityManagerFactory factory;

    @EnableJpaRepositories(basePackageClasses = ItemRepository.class)
    static class Repositories {}

    abstract Database startDatabase();

    /** Returns the classes whose nested classes are further entities. Their rows stay from test to test. */
    List<Class<?>> entityHolders() {
        return List.of();
    }

    Map<String, Object> jpaProperties() {
        return Map.of();
    }

    @BeforeAll
    void start() {
        database = startDatabase();
        String jdbcUrl = database.create();
        String lockUri = "memory://" + UUID.randomUUID();
        rival = new Instance(jdbcUrl, lockUri, setup -> {});
        rival.jdbc.execute("DROP TABLE item");
        app = new Instance(jdbcUrl, lockUri, setup -> {
            setup.properties.put("holdfast.transactions.ignore", "ignored");
            setup.beans = this::registerJpa;
        });
        factory = app.context.getBean(EntityManagerFactory.class);
        jpa = SharedEntityManagerCreator.createSharedEntityManager(factory);
        items = app.context.getBean(ItemRepository.class);
    }

    private void registerJpa(Instance instance) {
        StatementInspector counter = sql -> {
            if (sql.startsWith("select")) {
                queries.incrementAndGet();
            }
            return sql;
        };
        var unit = new LocalContainerEntityManagerFactoryBean();
        unit.setDataSource(instance.source);
        unit.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        unit.setManagedTypes(
                PersistenceManagedTypes.of(Stream.concat(Stream.of(Entities.class), entityHolders().stream())
                        .flatMap(holder -> Stream.of(holder.getDeclaredClasses()))
                        .map(Class::getName)
                        .toArray(String[]::new)));
        unit.setJpaPropertyMap(Map.of(
                "hibernate.hbm2ddl.auto", "create-only",
                "hibernate.hbm2ddl.halt_on_error", "true",
                "hibernate.hbm2ddl.default_constraint_mode", "NO_CONSTRAINT",
                "hibernate.session_factory.statement_inspector", counter));
        unit.setJpaPropertyMap(jpaProperties());
        instance.context.registerBean("entityManagerFactory", LocalContainerEntityManagerFactoryBean.class, () -> unit);
        instance.context.registerBean(
                "transactionManager",
                JpaTransactionManager.class,
                () -> new JpaTransactionManager(instance.context.getBean(EntityManagerFactory.class)));
        instance.context.register(Repositories.class);
    }

    @BeforeEach
    void restock() throws Exception {
        rival.calls.write(
                () -> Stream.of(TABLES.split(" ")).forEach(table -> rival.jdbc.update("DELETE FROM " + table)));
        save(new Item(), new Seat());
    }

    @AfterAll
    void stop() {
        try (Database stopping = database) {
            app.close();
            rival.close();
        }
    }

    /** Runs the work with one session for all its transactions, as open-in-view does. */
    void request(Work work) throws Exception {
        try (EntityManager session = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(session));
            work.run();
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    /** Runs the work in a caller's transaction, which is not refused for its snapshot. */
    void caller(Work work) throws Exception {
        app.calls.readCommitted(work);
    }

    void locked(Work work) throws Exception {
        app.calls.locked(work);
    }

    void save(Object... entities) throws Exception {
        app.calls.write(() -> List.of(entities).forEach(jpa::persist));
    }

    Item item() {
        return jpa.find(Item.class, 1L);
    }

    Seat seat() {
        return jpa.find(Seat.class, 1L);
    }

    /** Finds the customer, and loads all its collections. */
    Customer customer() {
        Customer customer = jpa.find(Customer.class, 1L);
        Stream.of(customer.tags, customer.visits, customer.limits, customer.payments, customer.seats, customer.tickets)
                .forEach(Hibernate::initialize);
        return customer;
    }

    void saveCustomer() throws Exception {
        app.calls.write(() -> {
            Customer customer = new Regular();
            customer.favourite = item();
            customer.address.seat = seat();
            customer.seats.add(seat());
            customer.tickets.add(new Ticket());
            jpa.persist(customer);
            Card card = new Card();
            card.customer = customer;
            jpa.persist(card);
            customer.card = card;
            customer.backup = card;
        });
    }

    /** Adds a new sale to the item's collection. */
    Sale addSale() {
        Sale sale = new Sale();
        sale.item = item();
        sale.item.sales.add(sale);
        return sale;
    }

    void insertSale(String note) {
        app.jdbc.update("INSERT INTO sale (item_id, note) VALUES (1, ?)", note);
    }

    void insertItems(int count) {
        for (int id = 2; id <= count; id++) {
            app.jdbc.update("INSERT INTO item (id, stock) VALUES (?, 10)", id);
        }
    }

    void rivalSells() throws Exception {
        Work.elsewhere(() -> rival.calls.locked(rival::sell));
    }

    void rivalRuns(String sql, Object... parameters) throws Exception {
        Work.elsewhere(() -> rival.calls.locked(
                () -> assertThat(rival.jdbc.update(sql, parameters)).isPositive()));
    }

    int count(String rows) {
        return Objects.requireNonNull(rival.jdbc.queryForObject("SELECT COUNT(*) FROM " + rows, Integer.class));
    }

    /** Asserts that the work is refused for a stale entity of the class, and leaves the lock free. */
    void assertRefused(Class<?> entity, String change, Work work) throws InterruptedException {
        assertThatThrownBy(work::run)
                .isInstanceOf(ObjectOptimisticLockingFailureException.class)
                .hasMessageContainingAll(entity.getName(), "is stale: " + change, "Take the lock before");
        assertThat(rival.locks.inspect("item").orElseThrow().holder()).isEmpty();
    }
}
