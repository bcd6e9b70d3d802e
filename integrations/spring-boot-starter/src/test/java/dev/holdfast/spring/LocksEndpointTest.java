package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.internal.lifecycle.LocksEndpoint;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.annotation.ReflectiveRuntimeHintsRegistrar;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.GenericBeanDefinition;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.support.PropertySourcesPlaceholderConfigurer;

/** {@code ConsumerIT} tests the endpoint over HTTP, because this module's class path mixes Spring Boot 3 and 4. */
class LocksEndpointTest {
    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
            .withPropertyValues("holdfast.uri=memory://" + UUID.randomUUID(), "holdfast.options.label=web.1");

    @Test
    void showsHoldersAndLastRuns() {
        application.run(context -> {
            LockClient client = context.getBean(LockClient.class);
            LocksEndpoint endpoint = context.getBean(LocksEndpoint.class);
            try (Lease held = client.acquire(LockRequest.of("jobs/a"));
                    Lease mark = client.acquire(LockRequest.of("b#tick-3f9a0c41d2e7-52"))) {
                assertThat(endpoint.locks().toString())
                        .startsWith("{locks=[{name=jobs/a, holder={id=" + held.id() + ", label=web.1, ")
                        .contains("lastRuns=[{lock=b, label=web.1, askedAt=2", mark.name());
                assertThat(endpoint.lock("jobs", "a").toString()).contains(held.id(), "lastRuns=null");
            }
        });
    }

    @Test
    void aClientThatFailsDoesNotHideTheOthers() {
        application
                .withBean("main", LockClient.class, () -> LockProviders.open("memory:"), bean -> bean.setPrimary(true))
                .withBean("other", LockClient.class, () -> LockProviders.open("memory:"))
                .run(context -> {
                    context.getBean("other", LockClient.class).close();
                    assertThat(context.getBean(LocksEndpoint.class).locks().toString())
                            .startsWith("{clients={main={locks=[], lastRuns=[]}, other={problem=")
                            .contains("closed");
                });
    }

    @ParameterizedTest
    @CsvSource({
        "management.endpoint.locks.enabled=false, 0",
        "management.endpoints.enabled-by-default=false, 0",
        "management.endpoints.enabled-by-default=false management.endpoint.locks.enabled=true, 1",
        "management.endpoints.enabled-by-default=false management.endpoint.locks.access=read-only, 1"
    })
    void followsTheSwitchesOfSpringBoot(String properties, int endpoints) {
        application
                .withPropertyValues(properties.split(" ", -1))
                .run(context ->
                        assertThat(context.getBeansOfType(LocksEndpoint.class)).hasSize(endpoints));
    }

    @Endpoint(id = "locks")
    static class OwnEndpoint {}

    @Test
    void isAbsentWithoutActuatorOrBesideTheApplicationsOwn() {
        application
                .withBean(OwnEndpoint.class)
                .run(context -> assertThat(context).doesNotHaveBean(LocksEndpoint.class));
        application
                .withClassLoader(new FilteredClassLoader("org.springframework.boot.actuate"))
                .run(context -> assertThat(context).doesNotHaveBean(LocksEndpoint.class));
    }

    @Test
    void startsBesideABeanWhoseClassIsAPlaceholder() {
        GenericBeanDefinition definition = new GenericBeanDefinition();
        definition.setBeanClassName("${type:java.util.ArrayList}");
        application
                .withBean(PropertySourcesPlaceholderConfigurer.class)
                .withInitializer(context ->
                        ((BeanDefinitionRegistry) context.getBeanFactory()).registerBeanDefinition("list", definition))
                .run(context -> assertThat(context).hasSingleBean(LocksEndpoint.class));
    }

    @Test
    void springDerivesTheHintsForANativeImage() {
        RuntimeHints hints = new RuntimeHints();
        new ReflectiveRuntimeHintsRegistrar().registerRuntimeHints(hints, LocksEndpoint.class);
        assertThat(hints.reflection().getTypeHint(LocksEndpoint.class).methods())
                .extracting(method -> method.getName())
                .contains("locks", "lock");
    }
}
