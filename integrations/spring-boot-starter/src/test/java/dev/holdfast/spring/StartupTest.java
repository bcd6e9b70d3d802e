package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.micrometer.LockMetrics;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.spring.internal.connection.ApplicationConnections;
import dev.holdfast.spring.internal.lifecycle.LockConfigurationFailureAnalyzer;
import dev.holdfast.spring.shop.Shop;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import reactor.core.publisher.Mono;

/** Tests the properties, the beans and the errors at startup. */
class StartupTest {
    private final ApplicationContextRunner withoutUri = new ApplicationContextRunner()
            .withClassLoader(new FilteredClassLoader(
                    Shop.BOOT3_ACTUATOR, Shop.POSTGRESQL_PROVIDER, Shop.MYSQL_PROVIDER, Shop.MONGODB_PROVIDER))
            .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class));
    private final ApplicationContextRunner application = withoutUri.withPropertyValues("holdfast.uri=memory://startup");

    private static void assertFails(ApplicationContextRunner runner, String text) {
        runner.run(context -> assertThat(new LockConfigurationFailureAnalyzer()
                        .analyze(Objects.requireNonNull(context.getStartupFailure(), "startup failure"))
                        .getDescription())
                .contains(text));
    }

    @Test
    void neverFallsBackToMemory() {
        assertFails(withoutUri, "no single or primary RedisConnectionFactory bean");
        List<LockProvider> onlyMemory = LockProviders.all().stream()
                .filter(provider -> provider.scheme().equals("memory"))
                .toList();
        assertThatThrownBy(() -> new ApplicationConnections(new GenericApplicationContext()).open(() -> onlyMemory))
                .hasMessageContaining("no provider is on the class path");
    }

    @Test
    void explainsUnmetRequirementsAndUnknownOptions() {
        assertFails(application.withPropertyValues("holdfast.require=fifo,correctness"), "does not meet");
        assertFails(application.withPropertyValues("holdfast.options.colour=red"), "colour");
    }

    @Test
    void showsTheUriForAnR2dbcUrl() {
        assertFails(withoutUri.withPropertyValues("holdfast.uri=r2dbc:postgresql://localhost/shop"), " postgresql://");
    }

    @Test
    void appliesOptionsReportsHealthAndReleasesAtShutdown() throws Exception {
        List<Lease> leases = new ArrayList<>();
        application.withPropertyValues("holdfast.options.fair=false").run(context -> {
            var health = context.getBean(HealthIndicator.class).health();
            assertThat(health.getStatus()).isEqualTo(Status.UP);
            assertThat(health.getDetails())
                    .containsEntry("fairness", Fairness.NONE)
                    .containsEntry("sharedLocks", true);
            assertThat(context).hasSingleBean(LockMetrics.class);
            leases.add(context.getBean(LockClient.class).acquire(LockRequest.of("held")));
        });
        assertThat(leases.get(0).state()).isEqualTo(LeaseState.RELEASED);
    }

    @Test
    void optionsOverrideTheUriInAnySpelling() {
        withoutUri
                .withPropertyValues("holdfast.uri=memory:?closeTimeout=1s", "holdfast.options.close-timeout=2s")
                .run(context ->
                        assertThat(context.getBean(LockClient.class).toString()).contains("close-timeout=2s"));
    }

    @Test
    void aBlankPropertyUnsetsAnOption() {
        withoutUri
                .withInitializer(context -> context.getEnvironment()
                        .getPropertySources()
                        .addLast(new MapPropertySource("inherited", Map.of("holdfast.options.create-table", "false"))))
                .withPropertyValues(
                        "holdfast.uri=memory:?fair=false",
                        "holdfast.options.create-table=",
                        "holdfast.options.password=",
                        "holdfast.options.fair=")
                .run(context -> assertThat(
                                context.getBean(LockClient.class).guarantees().fairness())
                        .isEqualTo(Fairness.FIFO));
    }

    @Test
    void anInheritedOptionIsRefusedWithTheWayToUnsetIt() {
        assertFails(
                withoutUri.withPropertyValues("holdfast.uri=memory:", "holdfast.options.lease-table=true"),
                "a blank value unsets");
    }

    @Test
    void enforcesRequirementsOnAClientOfTheApplication() {
        LockClient unfair = LockProviders.open("memory://unfair?fair=false");
        assertFails(
                withoutUri.withPropertyValues("holdfast.require=fifo").withBean(LockClient.class, () -> unfair),
                "fifo: fairness is NONE");
        assertThat(unfair.toString()).contains("closed");
    }

    @Test
    void reportsHealthAndMetricsOfSeveralClients() {
        withoutUri
                .withBean("first", LockClient.class, () -> LockProviders.open("memory://first"))
                .withBean("second", LockClient.class, () -> LockProviders.open("memory://second"))
                .run(context -> {
                    HealthIndicator indicator = context.getBean(HealthIndicator.class);
                    assertThat(indicator.health().getDetails()).containsOnlyKeys("first", "second");
                    assertThat(indicator.health().getStatus()).isEqualTo(Status.UP);
                    SimpleMeterRegistry meters = new SimpleMeterRegistry();
                    context.getBeanProvider(MeterBinder.class).forEach(binder -> binder.bindTo(meters));
                    context.getBean("second", LockClient.class).run(LockRequest.of("x"), lease -> {});
                    context.getBean("second", LockClient.class).close();
                    assertThat(meters.get("holdfast.lock.hold")
                                    .tag("client", "second")
                                    .timers())
                            .anyMatch(timer -> timer.count() == 1);
                    assertThat(indicator.health().getStatus()).isEqualTo(Status.DOWN);
                });
    }

    @Test
    void refusesHoldfastUrl() {
        assertFails(withoutUri.withPropertyValues("holdfast.url=memory://url"), "holdfast.url");
        assertFails(application.withPropertyValues("holdfast.url=memory://url"), "holdfast.url");
        withoutUri
                .withPropertyValues("holdfast.url=memory://url", "holdfast.uri=${holdfast.url}")
                .run(context -> assertThat(context).hasNotFailed());
    }

    @SuppressWarnings("UnusedMethod")
    static class PrivateMethod {
        @DistributedLock(name = "x")
        private void run() {}
    }

    static class FinalMethod {
        @DistributedLock(name = "x")
        public final void run() {}
    }

    static class Reactive {
        @DistributedLock(name = "x")
        public Flow.Publisher<String> run() {
            return subscriber -> {};
        }
    }

    static class PlainFuture {
        @DistributedLock(name = "x")
        public Future<String> run() {
            return new CompletableFuture<>();
        }
    }

    static class UnknownParameter {
        @DistributedLock(name = "'sku:' + #skuu")
        public void run(String sku) {}
    }

    static class NoUnit {
        @DistributedLock(name = "x", waitUpTo = "5")
        public void run() {}
    }

    static class SkippedResult {
        @DistributedLock(name = "x", skipIfBusy = true)
        public int run() {
            return 1;
        }
    }

    static class SkippedFuture {
        @DistributedLock(name = "x", skipIfBusy = true)
        public CompletableFuture<Integer> run() {
            return CompletableFuture.completedFuture(1);
        }
    }

    static class NoPermits {
        @DistributedLock(name = "x", permits = 0)
        public void run() {}
    }

    static class PermitsOfTwoNames {
        @DistributedLock(
                name = {"x", "y"},
                permits = 2)
        public void run() {}
    }

    static class DifferentPermits {
        @DistributedLock(name = "x", permits = 2)
        @DistributedLock(name = "x", permits = 3)
        public void run() {}
    }

    @EnableTransactionManagement(order = 0)
    static class TransactionsFirst {}

    @Test
    void rejectsATransactionThatCannotRunUnderAReactiveLock() {
        ApplicationContextRunner reactive = new ApplicationContextRunner()
                .withUserConfiguration(LockAnnotationConfiguration.class)
                .withBean(ReactiveFixture.Service.class);
        assertFails(
                reactive.withBean(ManualTransactions.class).withUserConfiguration(TransactionsFirst.class),
                "@Transactional is ordered before the lock");
        assertFails(
                reactive.withBean(DataSourceTransactionManager.class, new DriverManagerDataSource())
                        .withUserConfiguration(ReactiveFixture.Transactions.class),
                "name a ReactiveTransactionManager");
    }

    interface Repository {
        @DistributedLock(name = "blocking")
        String blocking();

        @DistributedLock(name = "reactive")
        Mono<String> reactive();
    }

    /** Creates a proxy whose target does not implement the interface, as Spring Data does. */
    static class RepositoryFactory implements FactoryBean<Repository> {
        @Override
        public Repository getObject() {
            ProxyFactory proxy = new ProxyFactory(new Object());
            proxy.addInterface(Repository.class);
            proxy.addAdvice((MethodInterceptor) call -> {
                String name = CurrentLock.lease().name();
                return call.getMethod().getReturnType() == Mono.class ? Mono.just(name) : name;
            });
            return (Repository) proxy.getProxy();
        }

        @Override
        public Class<?> getObjectType() {
            return Repository.class;
        }
    }

    @Test
    void locksTheMethodsOfARepositoryProxy() {
        // A package-private interface cannot be proxied with the filtered class loader.
        ApplicationContextRunner runner = application.withClassLoader(getClass().getClassLoader());
        runner.withBean(RepositoryFactory.class).run(context -> {
            Repository repository = context.getBean(Repository.class);
            assertThat(repository.blocking()).isEqualTo("blocking");
            assertThat(repository.reactive().block()).isEqualTo("reactive");
        });
    }

    @ParameterizedTest
    @CsvSource({"label=shop-1, shop-1", "label=, ''", "namespace=shop, .+\\.\\d+"})
    void labelsTheHolder(String option, String label) {
        application.withPropertyValues("holdfast.options." + option).run(context -> {
            LockClient client = context.getBean(LockClient.class);
            client.run(
                    LockRequest.of("labelled"),
                    lease -> assertThat(client.inspect("labelled")
                                    .flatMap(LockStatus::holder)
                                    .flatMap(LockStatus.Holder::label)
                                    .orElse(""))
                            .matches(label));
        });
    }

    static Stream<Arguments> invalidBeans() {
        return Stream.of(
                Arguments.of(PrivateMethod.class, "private, static or final"),
                Arguments.of(FinalMethod.class, "private, static or final"),
                Arguments.of(Reactive.class, "reactive"),
                Arguments.of(PlainFuture.class, "return a CompletableFuture"),
                Arguments.of(UnknownParameter.class, "#skuu is not a parameter"),
                Arguments.of(NoPermits.class, "permits = 0 is invalid"),
                Arguments.of(PermitsOfTwoNames.class, "permits = 2 needs one name, but name has 2 values"),
                Arguments.of(DifferentPermits.class, "differ in permits"),
                Arguments.of(NoUnit.class, "needs a unit"),
                Arguments.of(SkippedFuture.class, "return a CompletableFuture<Void>"),
                Arguments.of(SkippedResult.class, "return void or an Optional"));
    }

    @ParameterizedTest
    @MethodSource("invalidBeans")
    void rejectsMethodsThatCannotBeLocked(Class<?> bean, String text) {
        assertFails(application.withBean(bean), text);
    }
}
