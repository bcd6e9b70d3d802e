package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.LockClient;
import dev.holdfast.spring.HoldfastAutoConfiguration;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;

/** The released Spring properties keep their effects. {@link ReleasedApiTest} checks their names and types. */
class ReleasedSpringPropertiesTest {
    private static AnnotationConfigApplicationContext start(Map<String, Object> properties) {
        AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
        context.getEnvironment()
                .getPropertySources()
                .addFirst(new MapPropertySource("uri", Map.of("holdfast.uri", "memory:")));
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
        context.register(HoldfastAutoConfiguration.class);
        context.refresh();
        return context;
    }

    @Test
    void optionsOverrideTheUri() {
        try (AnnotationConfigApplicationContext context =
                start(Map.of("holdfast.uri", "memory:?fair=false", "holdfast.options.fair", "true"))) {
            assertThat(context.getBean(LockClient.class).guarantees().fairness())
                    .isEqualTo(Fairness.FIFO);
            assertThat(context.containsBean("holdfastHealthIndicator")).isTrue();
        }
    }

    @Test
    void anUnmetRequirementFailsTheStart() {
        assertThatThrownBy(() -> start(Map.of("holdfast.require[0]", "correctness")))
                .hasMessageContaining("correctness: ");
    }

    @Test
    void theHealthIndicatorCanBeDisabled() {
        try (AnnotationConfigApplicationContext context =
                start(Map.of("management.health.holdfast.enabled", "false"))) {
            assertThat(context.containsBean("holdfastHealthIndicator")).isFalse();
        }
    }

    @Test
    void propertiesHaveTheLimitsOfAUri() {
        Map<String, Object> options =
                IntStream.range(0, 257).boxed().collect(Collectors.toMap(i -> "holdfast.options.o" + i, i -> "x"));
        assertThatThrownBy(() -> start(options)).hasMessageContaining("257 options and the limit is 256");
    }
}
