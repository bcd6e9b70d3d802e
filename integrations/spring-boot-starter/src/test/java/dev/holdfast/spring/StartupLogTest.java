package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.spring.shop.Shop;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Tests what the starter logs at startup. */
@Isolated("other applications log to the same logger, and reset it")
class StartupLogTest {
    @Test
    void namesTheAddressAndUnknownProperties() {
        Map<String, Object> variables = Map.of(
                "HOLDFAST_OPTIONS_CLOSE_TIMEOUT",
                "1s",
                "HOLDFAST_TOKEN",
                "7",
                "HOLDFAST_PERMIT",
                "0",
                "HOLDFAST_REQUIRED",
                "fifo");
        List<String> log = new CopyOnWriteArrayList<>();
        Logger logger = Logger.getLogger("dev.holdfast.spring");
        logger.setFilter(entry -> !log.add(entry.getLevel() + " " + entry.getMessage()));
        try {
            new ApplicationContextRunner()
                    .withClassLoader(new FilteredClassLoader(Shop.BOOT3_ACTUATOR))
                    .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
                    .withInitializer(context -> context.getEnvironment()
                            .getPropertySources()
                            .addFirst(new SystemEnvironmentPropertySource("test-systemEnvironment", variables)))
                    .withPropertyValues(
                            "holdfast.uri=memory://logged",
                            "holdfast.require[0]=",
                            "holdfast.option.namespace=s3cret",
                            "holdfast.operationTimeout=3s",
                            "holdfast.observations.include-names=true",
                            "holdfast.lease=1m",
                            "holdfast.label=shop",
                            "holdfast.colour=red")
                    .run(context -> assertThat(context).hasNotFailed());
        } finally {
            logger.setFilter(null);
        }
        assertThat(log)
                .contains(
                        "WARNING The property holdfast.required is unknown and ignored. Did you mean holdfast.require?",
                        "WARNING The property holdfast.option.namespace is unknown and ignored. Did you mean"
                                + " holdfast.options.namespace?",
                        "WARNING The property holdfast.operationtimeout is unknown and ignored. Did you mean"
                                + " holdfast.options.operation-timeout?",
                        "WARNING The property holdfast.label is unknown and ignored. Did you mean holdfast.options.label?")
                .anyMatch(line -> line.startsWith("WARNING The property holdfast.colour is unknown"))
                .anyMatch(line -> line.startsWith("WARNING The property holdfast.lease is unknown"))
                .anyMatch(line -> line.startsWith("INFO") && line.contains("memory://logged"))
                .noneMatch(line -> line.contains("property holdfast.observations"))
                .noneMatch(line -> line.matches(".*(s3cret|holdfast\\.(token|permit|options\\.close|require\\[)).*"));
    }
}
