package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.LockClient;
import dev.holdfast.spring.HoldfastAutoConfiguration;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

/** The released Spring properties keep their names, types and effects. */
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
    void theMetadataListsEveryReleasedProperty() throws IOException {
        List<String> metadata = new ArrayList<>();
        for (Resource file : new PathMatchingResourcePatternResolver()
                .getResources("classpath*:META-INF/spring-configuration-metadata.json")) {
            metadata.add(file.getContentAsString(StandardCharsets.UTF_8).replaceAll("\\s", ""));
        }
        for (String property : ReleasedApiTest.releasedLines("spring-properties.txt")) {
            String entry = "\"name\":\"" + property.replace(" ", "\",\"type\":\"") + "\"";
            assertThat(metadata.stream().anyMatch(file -> file.contains(entry)))
                    .as(property)
                    .isTrue();
        }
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
