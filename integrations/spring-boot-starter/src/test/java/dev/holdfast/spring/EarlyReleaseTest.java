package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.shedlock.HoldfastLockProvider;
import dev.holdfast.spring.integration.HoldfastLockRegistry;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.Lock;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.Banner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.interceptor.MatchAlwaysTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests which calls get the warning about a release before the commit. {@link EarlyReleaseIT} counts the duplicates. */
class EarlyReleaseTest {
    private static final LockRequest ITEM = LockRequest.of("item");

    @AutoClose
    private ConfigurableApplicationContext context;

    @AutoClose
    private LoggedWarnings warnings;

    private LockClient locks;
    private Service service;

    public interface Work {
        void run() throws Throwable;
    }

    public static class Service {
        @Transactional
        public void write(Work work) {
            perform(work);
        }

        @Transactional(readOnly = true)
        public void read(Work work) {
            perform(work);
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void writeSeparately(Work work) {
            perform(work);
        }

        @Transactional(propagation = Propagation.NESTED)
        public void writeAfterSavepoint(Work work) {
            perform(work);
        }

        @Transactional(propagation = Propagation.NOT_SUPPORTED)
        public void withoutTransaction(Work work) {
            perform(work);
        }

        @Transactional
        @DistributedLock(name = "item")
        public void annotated(Work work) {
            perform(work);
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        @DistributedLock(name = "item")
        public void annotatedSeparately(Work work) {
            perform(work);
        }
    }

    @EnableTransactionManagement
    static class Database {
        @Bean
        PlatformTransactionManager transactionManager() {
            return newManager();
        }
    }

    static class OwnClient {
        @Bean
        LockClient billingLocks() {
            return LockProviders.open("memory://" + UUID.randomUUID());
        }
    }

    private static PlatformTransactionManager newManager() {
        return new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
    }

    private static void perform(Work work) {
        try {
            work.run();
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    @BeforeEach
    void start() {
        start("unused=true");
    }

    private void start(String property, Class<?>... beans) {
        if (context != null) {
            warnings.close();
            context.close();
        }
        context = new SpringApplicationBuilder(beans)
                .sources(Database.class, Service.class, HoldfastAutoConfiguration.class)
                .web(WebApplicationType.NONE)
                .bannerMode(Banner.Mode.OFF)
                .registerShutdownHook(false)
                .properties("holdfast.uri=memory://" + UUID.randomUUID(), property)
                .run();
        warnings = new LoggedWarnings(DistributedLock.class);
        locks = context.getBean(LockClient.class);
        service = context.getBean(Service.class);
    }

    private static Named<ThrowingConsumer<EarlyReleaseTest>> form(
            String name, ThrowingConsumer<EarlyReleaseTest> form) {
        return Named.of(name, form);
    }

    static Stream<Named<ThrowingConsumer<EarlyReleaseTest>>> earlyReleases() {
        return Stream.of(
                form("run", t -> t.lockBriefly()),
                form("call", t -> t.locks.call(ITEM, Lease::token)),
                form("tryRun", t -> t.locks.tryRun(ITEM, lease -> {})),
                form("acquire", t -> t.locks.acquire(ITEM).close()),
                form("tryAcquire", t -> t.locks.tryAcquire(ITEM).orElseThrow().close()),
                form("asLock", t -> under(t.locks.asLock(ITEM), () -> {})),
                form("write view", t -> under(t.locks.asReadWriteLock(ITEM).writeLock(), () -> {})),
                form("registry", t -> under(new HoldfastLockRegistry(t.locks).obtain("item"), () -> {})),
                form(
                        "group",
                        t -> t.locks
                                .acquireAll(List.of(ITEM, LockRequest.of("other")))
                                .close()),
                form(
                        "the only exclusive lock of a group",
                        t -> t.locks
                                .tryAcquireAll(List.of(
                                        LockRequest.of("a").shared(),
                                        ITEM,
                                        LockRequest.of("z").shared()))
                                .orElseThrow()
                                .close()),
                form("a single permit", t -> t.locks.run(ITEM.permits(1), lease -> {})),
                form("a joining method", t -> t.locks.run(ITEM, lease -> t.service.write(() -> {}))),
                form("a savepoint", t -> t.locks.run(ITEM, lease -> t.service.writeAfterSavepoint(() -> {}))),
                form("another transaction after the release", t -> {
                    t.lockBriefly();
                    t.locks.run(LockRequest.of("other"), lease -> t.service.writeSeparately(() -> {}));
                }),
                form("another transaction before the lock", t -> {
                    t.locks.run(LockRequest.of("other"), lease -> t.service.writeSeparately(() -> {}));
                    t.lockBriefly();
                }),
                form("a release in beforeCommit", t -> {
                    Lease lease = t.locks.acquire(ITEM);
                    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                        @Override
                        public void beforeCommit(boolean readOnly) {
                            lease.close();
                        }
                    });
                }));
    }

    @ParameterizedTest
    @MethodSource("earlyReleases")
    void warnsOnceOfAReleaseBeforeTheCommit(ThrowingConsumer<EarlyReleaseTest> form) {
        service.write(() -> form.accept(this));
        service.write(() -> form.accept(this));
        assertThat(warnings.messages())
                .singleElement()
                .asString()
                .contains("[item]", "Service.write ", "Move the lock call outside the transaction");
    }

    static Stream<Named<ThrowingConsumer<EarlyReleaseTest>>> correctForms() {
        return Stream.of(
                form("no transaction", t -> t.lockBriefly()),
                form("the transaction inside the lock", t -> t.locks.run(ITEM, lease -> t.service.write(() -> {}))),
                form("a read-only transaction", t -> t.service.read(t::lockBriefly)),
                form(
                        "a rollback",
                        t -> assertThatThrownBy(() -> t.service.write(() -> {
                                    t.lockBriefly();
                                    throw new ArithmeticException();
                                }))
                                .hasRootCauseInstanceOf(ArithmeticException.class)),
                form(
                        "a reentry of a caller's lock",
                        t -> under(t.locks.asLock(ITEM), () -> t.service.write(t::reenter))),
                form("a reentry of an annotation's lock", t -> t.service.annotated(t::reenter)),
                inTransaction(
                        "a facade for REQUIRES_NEW",
                        t -> t.locks.run(ITEM.reentrant(), lease -> t.service.writeSeparately(t::reenter))),
                inTransaction("NOT_SUPPORTED", t -> t.service.withoutTransaction(t::lockBriefly)),
                inTransaction("a release in afterCommit", t -> afterCommit(t.locks.acquire(ITEM)::close)),
                inTransaction("a release in afterCompletion", t -> afterCompletion(t.locks.acquire(ITEM)::close)),
                inTransaction("a lock in afterCommit", t -> afterCommit(t::lockBriefly)),
                inTransaction("a lock in afterCompletion", t -> afterCompletion(t::lockBriefly)),
                inTransaction("the annotation", t -> t.service.annotated(() -> {})),
                inTransaction("the annotation with REQUIRES_NEW", t -> t.service.annotatedSeparately(() -> {})),
                inTransaction(
                        "a view that an annotation keeps",
                        t -> under(t.locks.asLock(ITEM), () -> t.service.annotated(() -> {}))),
                inTransaction("a shared lock", t -> t.locks.run(ITEM.shared(), lease -> {})),
                inTransaction("a permit", t -> t.locks.run(ITEM.permits(3), lease -> {})),
                inTransaction("a debounce", t -> t.locks.tryRun(ITEM.holdAtLeast(Duration.ofMinutes(1)), lease -> {})),
                form(
                        "a group that stays busy",
                        t -> t.locks.run(
                                ITEM,
                                held -> t.service.write(() -> {
                                    var group = Stream.of("a", "b", "item", "z").map(LockRequest::of);
                                    assertThat(t.locks.tryAcquireAll(group.toList()))
                                            .isEmpty();
                                }))));
    }

    private static Named<ThrowingConsumer<EarlyReleaseTest>> inTransaction(
            String name, ThrowingConsumer<EarlyReleaseTest> work) {
        return form(name, t -> t.service.write(() -> work.accept(t)));
    }

    @ParameterizedTest
    @MethodSource("correctForms")
    void staysSilent(ThrowingConsumer<EarlyReleaseTest> form) throws Throwable {
        form.accept(this);
        assertThat(warnings.messages()).isEmpty();

        service.write(() -> locks.run(LockRequest.of("later"), lease -> {}));
        assertThat(warnings.messages()).singleElement().asString().contains("[later]");
    }

    @Test
    void namesTheInnerTransactionThatTookTheLock() {
        service.read(() -> service.writeSeparately(this::lockBriefly));
        assertThat(warnings.messages()).singleElement().asString().contains("Service.writeSeparately ");
    }

    @Test
    void watchesATransactionThatBeginsAfterACommit() {
        service.write(() -> {
            afterCompletion(() -> service.writeSeparately(this::lockBriefly));
            afterCompletion(locks.acquire(LockRequest.of("other"))::close);
        });
        assertThat(warnings.messages()).singleElement().asString().contains("Service.writeSeparately ");
    }

    /** The template's manager is not a bean, and the client is the application's own. */
    @Test
    void namesTheCallerOfATemplate() {
        start("unused=true", OwnClient.class);
        TransactionTemplate template = new TransactionTemplate(newManager());
        template.executeWithoutResult(status -> perform(this::lockBriefly));
        template.setName("import 17");
        template.executeWithoutResult(status -> perform(this::lockBriefly));
        assertThat(warnings.messages())
                .singleElement()
                .asString()
                .contains("of dev.holdfast.spring.EarlyReleaseTest.namesTheCallerOfATemplate ");
    }

    @ParameterizedTest
    @ValueSource(strings = {"shop.Stock.sell$shop", "shop.Stock.sell-WZ4Q5Ns", "shop.Stock.l\u00f6schen"})
    void namesAMethodWithUnusualCharacters(String method) {
        TransactionTemplate template = new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
        template.setName(method);
        template.executeWithoutResult(status -> perform(this::lockBriefly));
        assertThat(warnings.messages()).singleElement().asString().contains("of " + method + " ");
    }

    /** A Spring Integration poller advises a lambda in this way. */
    @Test
    void namesALambdaWithoutItsAddress() throws Exception {
        Callable<Lease> poll = () -> {
            lockBriefly();
            return null;
        };
        ProxyFactory advised = new ProxyFactory(poll);
        advised.addAdvice(new TransactionInterceptor(
                context.getBean(TransactionManager.class), new MatchAlwaysTransactionAttributeSource()));
        ((Callable<?>) advised.getProxy()).call();
        assertThat(warnings.messages())
                .singleElement()
                .asString()
                .contains("early-release.dev.holdfast.spring.EarlyReleaseTest.call=error");
    }

    @Test
    void ignoresTheExtensionLocksOfShedLock() {
        SimpleLock[] job = {
            new HoldfastLockProvider(locks)
                    .lock(new LockConfiguration(Instant.now(), "job", Duration.ofMinutes(1), Duration.ZERO))
                    .orElseThrow()
        };
        service.write(() -> {
            for (int hours : new int[] {1, 10, 100}) {
                job[0] = job[0].extend(Duration.ofHours(hours), Duration.ZERO).orElseThrow();
            }
        });
        job[0].unlock();
        assertThat(warnings.messages()).isEmpty();
    }

    @Test
    void thePropertyInTheWarningSilencesOnlyItsMethod() {
        service.write(this::lockBriefly);
        Matcher property = Pattern.compile("logging\\.level\\.(\\S+)=error")
                .matcher(warnings.messages().get(0));
        assertThat(property.find()).as("the warning names a property").isTrue();
        assertThat(property.group(1))
                .isEqualTo("dev.holdfast.spring.early-release.dev.holdfast.spring.EarlyReleaseTest.Service.write");
        try {
            start(property.group());
            service.write(this::lockBriefly);
            service.writeSeparately(this::lockBriefly);
            assertThat(warnings.messages()).singleElement().asString().contains("Service.writeSeparately ");
        } finally {
            LoggingSystem.get(getClass().getClassLoader()).setLogLevel(property.group(1), null);
        }
    }

    private void lockBriefly() throws InterruptedException {
        locks.run(ITEM, lease -> {});
    }

    private void reenter() throws InterruptedException {
        locks.run(ITEM.reentrant(), lease -> {});
        under(locks.asLock(ITEM), () -> {});
    }

    private static void under(Lock lock, Work work) {
        lock.lock();
        try {
            perform(work);
        } finally {
            lock.unlock();
        }
    }

    private static void afterCommit(Work work) {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCommit() {
                perform(work);
            }
        });
    }

    private static void afterCompletion(Work work) {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCompletion(int status) {
                perform(work);
            }
        });
    }
}
