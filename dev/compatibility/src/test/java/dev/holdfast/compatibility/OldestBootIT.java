package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.ClassNameFilter.includeClassNamePatterns;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectPackage;

import dev.holdfast.lock.testing.Jvm;
import java.io.File;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;
import org.springframework.boot.SpringBootVersion;

/** Runs the starter's tests of transactions on the libraries of the oldest supported Spring Boot. */
@Tag("full")
class OldestBootIT {
    private static final String STARTER_TESTS = "../../integrations/spring-boot-starter/target/test-classes";

    @Test
    void locksProtectTransactions() throws Exception {
        Consumer application = Consumer.of("boot-3.2", "transactions");
        Stream<String> testTools = Stream.of(
                        System.getProperty("java.class.path").split(File.pathSeparator, -1))
                .filter(entry -> !entry.contains("springframework"));
        String classPath = Stream.concat(Stream.of(application.classPath(), STARTER_TESTS), testTools)
                .collect(Collectors.joining(File.pathSeparator));
        try (Consumer.Run run = application.start(Jvm.java("-cp", classPath, Runner.class.getName()))) {
            assertThat(run.process().waitFor(30, TimeUnit.MINUTES))
                    .as(run.output())
                    .isTrue();
            assertThat(run.output()).containsPattern("Spring Boot 3\\.2\\.\\d+: \\d{3} passed, 0 failed");
        }
    }

    static final class Runner {
        private Runner() {}

        public static void main(String[] arguments) {
            SummaryGeneratingListener listener = new SummaryGeneratingListener();
            LauncherFactory.create()
                    .execute(
                            LauncherDiscoveryRequestBuilder.request()
                                    .selectors(
                                            selectPackage("dev.holdfast.spring.transactions"),
                                            selectClass("dev.holdfast.spring.LateWorkTest"),
                                            selectClass("dev.holdfast.spring.internal.cache.RenamedFieldsTest"))
                                    .filters(includeClassNamePatterns(".*(IT|Test)"))
                                    .build(),
                            listener);
            TestExecutionSummary summary = listener.getSummary();
            summary.printFailuresTo(new PrintWriter(System.out, true, StandardCharsets.UTF_8), 20);
            System.out.println("Spring Boot " + SpringBootVersion.getVersion() + ": " + summary.getTestsSucceededCount()
                    + " passed, " + summary.getTotalFailureCount() + " failed");
            System.exit(0);
        }
    }
}
