package dev.holdfast.lock.redis.seeded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectNestedMethod;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.lang.reflect.Method;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;

/**
 * Runs each bug of {@link Variant} against the check that must detect it in the default profile, and the correct
 * variants against all of those checks. The system property {@code holdfast.seeded} selects variants by a regular
 * expression.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("full")
class SeededBugsIT {
    private static final String PASSED = "passed";
    private static final ThreadLocal<Harness> HARNESS = new ThreadLocal<>();

    private final Node redis = Node.of(
                    "redis",
                    "redis:8.0",
                    6379,
                    Ready.answering("PING\r\n", "+PONG"),
                    container -> container.withCommand("redis-server", "--save", ""))
            .start();

    /** The checks spend most of their time waiting for leases to expire. */
    private final ExecutorService threads = Executors.newFixedThreadPool(4);

    static class Seeded extends LockProviderTck {
        @Override
        protected Harness harness() {
            return HARNESS.get();
        }
    }

    @AfterAll
    void stop() {
        threads.shutdownNow();
        redis.close();
    }

    @TestFactory
    List<DynamicTest> everyBugIsDetected(@TempDir Path reports) {
        List<DynamicTest> tests = new ArrayList<>();
        for (Variant bug : selected(false)) {
            Future<String> result = threads.submit(() -> run(bug, bug.check(), reports));
            tests.add(dynamicTest(
                    bug.name(),
                    () -> assertThat(result.get().split("\n  events:", -1)[0])
                            .as(bug.name())
                            .contains(" is broken: ")
                            .contains(bug.fragments())));
        }
        return tests;
    }

    @TestFactory
    List<DynamicTest> correctVariantsPass(@TempDir Path reports) {
        List<String> checks = Arrays.stream(Variant.values())
                .filter(variant -> !variant.isCorrect())
                .map(Variant::check)
                .distinct()
                .toList();
        List<DynamicTest> tests = new ArrayList<>();
        for (Variant correct : selected(true)) {
            for (String check : checks) {
                String name = correct + " passes " + check;
                Future<String> result = threads.submit(() -> run(correct, check, reports));
                tests.add(dynamicTest(
                        name, () -> assertThat(result.get()).as(name).isEqualTo(PASSED)));
            }
        }
        return tests;
    }

    private static List<Variant> selected(boolean correct) {
        String filter = System.getProperty("holdfast.seeded", ".*");
        return Stream.of(Variant.values())
                .filter(variant ->
                        variant.isCorrect() == correct && variant.name().matches(filter))
                .toList();
    }

    /** Runs one check in a nested JUnit launcher, and returns its failure or skip message, or {@link #PASSED}. */
    private String run(Variant variant, String check, Path reports) {
        List<String> results = new ArrayList<>();
        HARNESS.set(harness(variant));
        LauncherFactory.create(LauncherConfig.builder()
                        .enableLauncherSessionListenerAutoRegistration(false)
                        .build())
                .execute(
                        LauncherDiscoveryRequestBuilder.request()
                                .selectors(select(check))
                                .enableImplicitConfigurationParameters(false)
                                .configurationParameter(
                                        "holdfast.report.dir",
                                        reports.resolve(variant + "-" + check).toString())
                                .build(),
                        new TestExecutionListener() {
                            @Override
                            public void executionFinished(TestIdentifier test, TestExecutionResult result) {
                                if (test.isTest()) {
                                    results.add(result.getThrowable()
                                            .map(Throwable::toString)
                                            .orElse(PASSED));
                                }
                            }
                        });
        return String.join("\n", results);
    }

    private static DiscoverySelector select(String check) {
        for (Class<?> family : LockProviderTck.class.getDeclaredClasses()) {
            for (Method method : family.getMethods()) {
                if (method.getName().equals("required_" + check)) {
                    return selectNestedMethod(List.of(Seeded.class), family, method);
                }
            }
        }
        throw new IllegalArgumentException("There is no check named " + check);
    }

    private Harness harness(Variant variant) {
        return new Harness() {
            @Override
            public Route route() {
                return LinkRoute.to(
                        new SeededProvider(variant),
                        redis,
                        at -> LockOptions.builder("seeded").host(at.getHostString(), at.getPort()));
            }

            @Override
            public void revoke(String name) {
                InetSocketAddress at = redis.address();
                try (Jedis admin = SeededBackend.connect(new HostAndPort(at.getHostString(), at.getPort()), 5000)) {
                    admin.del(SeededCommands.key("holdfast", name));
                }
            }
        };
    }
}
