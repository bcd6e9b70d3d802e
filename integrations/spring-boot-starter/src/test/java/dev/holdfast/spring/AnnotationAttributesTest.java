package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.testing.LoggedWarnings;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.config.AopConfigUtils;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.annotation.AliasFor;
import org.springframework.core.env.MapPropertySource;

/** Tests names, durations and clients, and how several annotations are merged or refused. */
class AnnotationAttributesTest {
    private final LockClient client = LockProviders.open("memory://" + UUID.randomUUID());
    private final LockClient second = LockProviders.open("memory://" + UUID.randomUUID());
    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    private final List<String> openedClients = new ArrayList<>();

    public static class Keys {
        public String of(Object id) {
            return "key:" + id;
        }
    }

    public static class Product {}

    public static class Line {
        public Product getProduct() {
            return new Product();
        }
    }

    public static class Order {
        public final Product product = new Product() {
            @Override
            public int hashCode() {
                return 0x1b6d3586;
            }

            @Override
            public boolean equals(Object other) {
                return other == this;
            }
        };
    }

    record Key(Object part) {}

    /** Takes its attributes from properties, so that one class serves many cases. */
    static class Configurable {
        public String getTenant() {
            return "acme";
        }

        @DistributedLock(
                name = "${test.name:x}",
                lease = "${test.lease:}",
                holdAtLeast = "${test.min:}",
                maxHold = "${test.max:}",
                client = "${test.client:}")
        public <T> T run(Object id, Callable<T> body) throws Exception {
            return body.call();
        }
    }

    private <T> T start(Class<T> bean, Map<String, Object> properties) {
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
        context.registerBean("first", LockClient.class, () -> opened("first", client), definition -> {
            definition.setPrimary(true);
            definition.setLazyInit(true);
        });
        context.registerBean(
                "second", LockClient.class, () -> opened("second", second), definition -> definition.setLazyInit(true));
        context.registerBean("keys", Keys.class);
        context.register(LockAnnotationConfiguration.class, bean);
        AopConfigUtils.registerAutoProxyCreatorIfNecessary(context);
        AopConfigUtils.forceAutoProxyCreatorToUseClassProxying(context);
        context.refresh();
        return context.getBean(bean);
    }

    private LockClient opened(String name, LockClient opened) {
        openedClients.add(name);
        return opened;
    }

    private void assertRefused(Class<?> bean, Map<String, Object> properties, String text) {
        assertThatThrownBy(() -> start(bean, properties))
                .rootCause()
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining(bean.getName())
                .hasMessageContaining(text);
    }

    @AfterEach
    void close() {
        context.close();
        client.close();
        second.close();
    }

    private List<String> held() throws InterruptedException {
        return client.heldLocks().orElseThrow().stream().map(LockStatus::name).toList();
    }

    static Stream<Arguments> identityNames() {
        Product product = new Product();
        return Stream.of(
                Arguments.of("#id", product),
                Arguments.of("#id", new Object()),
                Arguments.of("'p:' + #id", product),
                Arguments.of("#id + '.lock'", product),
                Arguments.of("#id", List.of("a", product)),
                Arguments.of("#id", new Product[] {product}),
                Arguments.of("#id", List.of(new int[] {1})),
                Arguments.of("#id", Map.of("a", product)),
                Arguments.of("#id", Optional.of(product)),
                Arguments.of("'p:' + #id", new Key(List.of(product))),
                Arguments.of("#id.toString()", product),
                Arguments.of("#id != null ? 'p:' + #id.product : 'none'", new Line()),
                Arguments.of("#id.!['p:' + product]", List.of(new Line())),
                Arguments.of("@keys.of(#id)", product),
                Arguments.of("@keys.of(#id.product)", new Order()),
                Arguments.of("'p:' + #id.product.toString()", new Order()),
                Arguments.of("'p:' + #root", 1));
    }

    @ParameterizedTest
    @MethodSource("identityNames")
    void refusesANameThatDependsOnAnObjectsIdentity(String name, Object id) {
        Configurable bean = start(Configurable.class, Map.of("test.name", name));
        assertThatThrownBy(() -> bean.run(id, this::held))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("Object.toString()");
    }

    static Stream<Arguments> validNames() {
        return Stream.of(
                Arguments.of("'u:' + #id", "java.lang.Object@1f", "u:java.lang.Object@1f"),
                Arguments.of("#id", new Key("Jo.Doe@cafe.example"), "Key[part=Jo.Doe@cafe.example]"),
                Arguments.of("#id.class.simpleName + '@1f'", new Product(), "Product@1f"),
                Arguments.of("tenant + ':' + #id", 7, "acme:7"),
                Arguments.of("'{orders}:' + #id", 7, "{orders}:7"),
                Arguments.of("{#id}", 7, "7"),
                Arguments.of("@keys.of(#id)", 7, "key:7"),
                Arguments.of("@daily", 7, "@daily"));
    }

    @ParameterizedTest
    @MethodSource("validNames")
    void evaluatesNamesWithoutAWarning(String name, Object id, String expected) throws Exception {
        try (LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class)) {
            assertThat(start(Configurable.class, Map.of("test.name", name)).run(id, this::held))
                    .containsExactly(expected);
            assertThat(warnings.messages()).isEmpty();
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            order:#id           | write "'order:' + #id"
            lock:{#id}          | write "'lock:' + #id"
            order:#{id}         | write "'order:' + #id"
            order:#{#id}        | write "'order:' + #id"
            order-#id           | write "'order-' + #id"
            order.#id           | write "'order.' + #id"
            a/#id.code/#p1:b    | write "'a/' + #id.code + '/' + #p1 + ':b'"
            job#1               | write "'job#1'"
            it's                | write "'it''s'"
            'order:' + id       | write #id
            'order:' + #id +    | is not a valid expression
            @kyes.of(#id)       | no bean named kyes
            ''                  | is empty
            """)
    void refusesAMalformedNameAtStartup(String name, String text) {
        assertRefused(Configurable.class, Map.of("test.name", name), text);
    }

    @Test
    void refusesContradictoryLimitsAtStartup() {
        assertRefused(Configurable.class, Map.of("test.min", "1m", "test.max", "10s"), "holdAtLeast");
    }

    @ParameterizedTest
    @CsvSource({"1m30s,90000", "2 minutes,120000", "7.5s,7500", "PT9S,9000", "8000000us,8000", "+6s,6000", "5M,300000"})
    void acceptsTheDurationsOfUrisAndOfSpringBoot(String text, long millis) throws Exception {
        assertThat(start(Configurable.class, Map.of("test.lease", text))
                        .run(1, () -> CurrentLock.lease().duration()))
                .isEqualTo(Duration.ofMillis(millis));
    }

    @ParameterizedTest
    @ValueSource(strings = {"soon", "1.5", "-5s", "0", "400d"})
    void namesTheAttributeOfAnInvalidDuration(String text) {
        assertRefused(Configurable.class, Map.of("test.lease", text), "lease = \"" + text + "\"");
    }

    @Test
    void locksWithTheNamedClientAndOpensItOnlyAtTheFirstCall() throws Exception {
        Configurable bean = start(Configurable.class, Map.of("test.client", "second"));
        assertThat(openedClients).isEmpty();
        assertThat(bean.run(1, () -> second.inspect("x").orElseThrow().holder()))
                .isPresent();
        assertThat(openedClients).containsExactly("second");
    }

    static class SecondClient {
        @Bean(defaultCandidate = false)
        LockClient second() {
            return LockProviders.open("memory://" + UUID.randomUUID());
        }
    }

    @ParameterizedTest
    @CsvSource({"'',lockClient", "second,second"})
    void aClientThatIsNoDefaultCandidateLeavesTheStartersClient(String attribute, String locking) {
        new ApplicationContextRunner()
                .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
                .withUserConfiguration(SecondClient.class, Configurable.class)
                .withPropertyValues(
                        "holdfast.uri=memory://" + UUID.randomUUID(),
                        "management.health.holdfast.enabled=false",
                        "test.client=" + attribute)
                .run(application -> assertThat(application
                                .getBean(Configurable.class)
                                .run(1, application.getBean(locking, LockClient.class)::heldLocks)
                                .orElseThrow())
                        .hasSize(1));
    }

    @ParameterizedTest
    @ValueSource(strings = {"third", "keys"})
    void refusesAnUnknownClientAtStartup(String name) {
        assertRefused(Configurable.class, Map.of("test.client", name), "[first, second]");
    }

    @Retention(RetentionPolicy.RUNTIME)
    @DistributedLock(name = "stock")
    @interface StockLock {}

    @Retention(RetentionPolicy.RUNTIME)
    @DistributedLock(name = "", lease = "7s")
    @interface ShortLock {
        @AliasFor(annotation = DistributedLock.class, attribute = "name")
        String[] value();
    }

    interface Left {
        @DistributedLock(name = "left")
        Object inherited(Callable<?> body) throws Exception;

        @DistributedLock(name = "left")
        Object overridden(Callable<?> body) throws Exception;
    }

    interface Right {
        @DistributedLock(name = "right")
        Object inherited(Callable<?> body) throws Exception;
    }

    static class Several implements Left, Right {
        @StockLock
        @ShortLock("'order:' + #id")
        public Object composed(int id, Callable<?> body) throws Exception {
            return body.call();
        }

        @DistributedLock(name = "#from", waitUpTo = "0")
        @DistributedLock(name = "#to")
        public Object repeated(String from, String to, Callable<?> body) throws Exception {
            return body.call();
        }

        @Override
        public Object inherited(Callable<?> body) throws Exception {
            return body.call();
        }

        @Override
        @DistributedLock(name = "own")
        public Object overridden(Callable<?> body) throws Exception {
            return body.call();
        }
    }

    @Test
    void mergesComposedAnnotationsWithTheirOwnLeases() throws Exception {
        assertThat(start(Several.class, Map.of())
                        .composed(
                                1,
                                () -> List.of(
                                        CurrentLock.lease("stock").duration(),
                                        CurrentLock.lease("order:1").duration())))
                .isEqualTo(List.of(Duration.ofSeconds(30), Duration.ofSeconds(7)));
    }

    @Test
    void repeatedAnnotationsAcquireAllLocksOrNone() throws Exception {
        Several bean = start(Several.class, Map.of());
        assertThat(bean.repeated("b", "a", this::held)).isEqualTo(List.of("a", "b"));
        assertThat(bean.repeated("a", "a", this::held)).isEqualTo(List.of("a"));
        try (var busy = client.acquire(LockRequest.of("b"))) {
            assertThatThrownBy(() -> bean.repeated("a", "b", this::held)).isInstanceOf(LockTimeoutException.class);
            assertThat(held()).containsExactly("b");
        }
    }

    @Test
    void inheritsFromEveryInterfaceUnlessTheMethodHasItsOwnAnnotation() throws Exception {
        Several bean = start(Several.class, Map.of());
        assertThat(bean.inherited(this::held)).isEqualTo(List.of("left", "right"));
        assertThat(bean.overridden(this::held)).isEqualTo(List.of("own"));
    }

    static class Parent implements Right {
        @Override
        @DistributedLock(name = "parent")
        public Object inherited(Callable<?> body) throws Exception {
            return body.call();
        }
    }

    static class Child extends Parent implements Right {
        @Override
        public Object inherited(Callable<?> body) throws Exception {
            return body.call();
        }
    }

    @Test
    void alwaysTakesTheLockOfTheNearestAnnotation() throws Exception {
        assertThat(start(Child.class, Map.of()).inherited(this::held)).isEqualTo(List.of("parent", "right"));
    }

    @StockLock
    static class OnClass {}

    @StockLock
    interface Locked {}

    static class OnInterface implements Locked {}

    static class TwoClients {
        @StockLock
        @DistributedLock(name = "x", client = "second")
        public void run() {}
    }

    static class PartlySkipped {
        @StockLock
        @DistributedLock(name = "x", skipIfBusy = true)
        public void run() {}
    }

    static class TwoLeases {
        @StockLock
        @DistributedLock(name = "stock", lease = "7s")
        public void run() {}
    }

    static Stream<Arguments> unmergeable() {
        return Stream.of(
                Arguments.of(TwoLeases.class, "different durations"),
                Arguments.of(OnClass.class, "move @StockLock to the methods"),
                Arguments.of(OnInterface.class, "move @StockLock to the methods"),
                Arguments.of(TwoClients.class, "differ in client"),
                Arguments.of(PartlySkipped.class, "differ in skipIfBusy"));
    }

    @ParameterizedTest
    @MethodSource("unmergeable")
    void refusesAnnotationsThatCannotBeMerged(Class<?> bean, String text) {
        assertRefused(bean, Map.of(), text);
    }
}
