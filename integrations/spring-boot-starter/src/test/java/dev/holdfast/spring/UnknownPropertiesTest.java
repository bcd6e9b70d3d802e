package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.spring.shop.Shop;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Tests misspelled properties, and the line that the starter logs for its client. */
@Isolated("other applications log to the same logger, and reset it")
class UnknownPropertiesTest {
    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withClassLoader(new FilteredClassLoader(Shop.BOOT3_ACTUATOR))
            .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
            .withPropertyValues("holdfast.uri=memory://logged");

    @ParameterizedTest
    @CsvSource({
        "holdfast.namespace, holdfast.options.namespace",
        "holdfast.operationTimeout, holdfast.options.operation-timeout",
        "holdfast.option.namespace, holdfast.options.namespace",
        "holdfast.requires, holdfast.require",
        "holdfast.on-cancle, holdfast.on-cancel",
        "holdfast.transaction.ignore, holdfast.transactions.ignore",
        "holdfast.fence.initialise-schema, holdfast.fence.initialize-schema",
        "spring.holdfast.uri, holdfast.uri",
        "spring.holdfast.options.label, holdfast.options.label"
    })
    void anUnknownKeyIsRefused(String key, String nearest) {
        assertThat(Startups.refusal(application.withPropertyValues(key + "=s3cret")))
                .contains("the nearest valid key is " + nearest + "\n", "stop them first")
                .doesNotContain("s3cret");
    }

    @Test
    void aKeyThatResemblesNoneListsAll() {
        assertThat(Startups.refusal(application.withPropertyValues("holdfast.enabled=false")))
                .contains("holdfast.enabled is unknown", "holdfast.uri, holdfast.require,");
    }

    @Test
    void theEnvironmentAndSystemPropertiesOnlyWarn() {
        Map<String, Object> variables = Map.of(
                "HOLDFAST_OPTIONS_CLOSE_TIMEOUT",
                "1s",
                "HOLDFAST_TOKEN",
                "7",
                "HOLDFAST_PERMIT",
                "0",
                "HOLDFAST_REQUIRED",
                "s3cret");
        List<String> log = new CopyOnWriteArrayList<>();
        Logger logger = Logger.getLogger("dev.holdfast.spring");
        logger.setFilter(entry -> !log.add(entry.getLevel() + " " + entry.getMessage()));
        try {
            application
                    .withInitializer(context -> context.getEnvironment()
                            .getPropertySources()
                            .addFirst(new SystemEnvironmentPropertySource("test-systemEnvironment", variables)))
                    .withSystemProperties("holdfast.colour=red")
                    .withPropertyValues(
                            "holdfast.require[0]=", "holdfast.observations.includeNames=true", "holdfast.fence=")
                    .run(context -> assertThat(context).hasNotFailed());
        } finally {
            logger.setFilter(null);
        }
        assertThat(log)
                .contains(
                        "WARNING The ignored property holdfast.required is unknown; the nearest valid key is holdfast.require")
                .anyMatch(line -> line.startsWith("WARNING The ignored property holdfast.colour"))
                .anyMatch(line -> line.startsWith("INFO") && line.contains("memory://logged"))
                .noneMatch(line -> line.matches(".*(s3cret|holdfast\\.(token|permit|options\\.close)).*"));
    }
}
