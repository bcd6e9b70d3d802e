package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.spring.shop.Shop;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

class HealthSwitchesTest {
    @ParameterizedTest
    @CsvSource({
        "health.db.enabled=true, false",
        "health.holdfast.enabled=true, true",
        "'endpoint.health.group.ready.include=db, holdfast', true",
        "endpoint.health.group.ready.include[0]=holdfast, true",
        "endpoint.health.group.live.exclude=holdfast, true",
        "endpoint.health.group.ready.include=*, false",
        "endpoint.health.group.holdfast.show-details=always, false"
    })
    void withoutDefaultsOnlyANamedIndicatorExists(String property, boolean exists) {
        new ApplicationContextRunner()
                .withClassLoader(new FilteredClassLoader(Shop.BOOT3_ACTUATOR))
                .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
                .withPropertyValues(
                        "holdfast.uri=memory:", "management.health.defaults.enabled=false", "management." + property)
                .run(context -> assertThat(context.containsBean("holdfastHealthIndicator"))
                        .isEqualTo(exists));
    }
}
