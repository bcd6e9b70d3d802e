package dev.holdfast.spring.transactions;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.io.IOException;
import java.net.URISyntaxException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.hibernate.boot.registry.BootstrapServiceRegistryBuilder;
import org.hibernate.cfg.Configuration;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * One domain model of {@code hibernate-testing}, in a database. The profile {@code full} unpacks the models beside the
 * test classes, because that jar's services would change the logging of every other test.
 */
final class HibernateModel implements AutoCloseable {
    private static final String ROOT = "org/hibernate/testing/orm/domain/";

    /** The entity classes. */
    final List<Class<?>> classes = new ArrayList<>();

    final EntityManagerFactory factory;

    private final Random random;
    private final URLClassLoader loader;
    private int number;

    /** A step in a session. */
    interface Step {
        void run(EntityManager session, ModelFiller filler) throws Exception;
    }

    HibernateModel(String name, String jdbcUrl, long seed) throws Exception {
        random = new Random(seed);
        Path folder = folder();
        loader = new URLClassLoader(
                new URL[] {folder.toUri().toURL()}, getClass().getClassLoader());
        Configuration setup = new Configuration(new BootstrapServiceRegistryBuilder()
                        .applyClassLoader(loader)
                        .build())
                .setProperty("hibernate.connection.url", jdbcUrl)
                .setProperty("hibernate.connection.isolation", "READ_COMMITTED")
                // The eager references of the animals would exceed the 61 tables of a join in MySQL.
                .setProperty("hibernate.max_fetch_depth", "1")
                .setProperty("hibernate.hbm2ddl.auto", "create-only")
                .setProperty("hibernate.query.startup_check", "false");
        try (Stream<Path> files = Files.list(folder.resolve(ROOT + name))) {
            for (String file :
                    files.map(path -> path.getFileName().toString()).sorted().toList()) {
                // The others are the static metamodel, and descriptors that need the rest of the jar.
                if (file.endsWith(".class") && !file.matches(".*(_|Model)\\.class")) {
                    classes.add(load(name + "/" + file.replace(".class", "")));
                }
            }
        }
        classes.removeIf(type -> !type.isAnnotationPresent(Entity.class));
        classes.forEach(setup::addAnnotatedClass);
        setup.addAnnotatedClass(load("MonetaryAmountConverter"));
        factory = setup.buildSessionFactory();
    }

    private static Path folder() throws URISyntaxException {
        URL testClasses =
                HibernateModel.class.getProtectionDomain().getCodeSource().getLocation();
        return Path.of(testClasses.toURI()).resolveSibling("hibernate-models");
    }

    private Class<?> load(String path) throws ClassNotFoundException {
        return loader.loadClass((ROOT + path).replace('/', '.'));
    }

    /** Runs the step in a new session and transaction, which the starter finds on the thread. */
    void inSession(Step step) throws Exception {
        ClassLoader previous = Thread.currentThread().getContextClassLoader();
        // The money API finds its implementation through this loader.
        Thread.currentThread().setContextClassLoader(loader);
        EntityManager session = factory.createEntityManager();
        TransactionSynchronizationManager.bindResource(session, new EntityManagerHolder(session));
        try {
            session.getTransaction().begin();
            step.run(session, new ModelFiller(session, classes, () -> number += 1 + random.nextInt(2)));
            if (session.getTransaction().isActive()) {
                session.getTransaction().commit();
            }
        } finally {
            if (session.getTransaction().isActive()) {
                session.getTransaction().rollback();
            }
            TransactionSynchronizationManager.unbindResource(session);
            session.close();
            Thread.currentThread().setContextClassLoader(previous);
        }
    }

    @Override
    public void close() throws IOException {
        factory.close();
        loader.close();
    }
}
