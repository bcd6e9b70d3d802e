package dev.holdfast.lock.tck;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.fault.OverclaimingProvider;
import dev.holdfast.lock.tck.internal.fault.Proxies;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import dev.holdfast.lock.tck.internal.runner.RepeatCommand;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/**
 * Runs the check of a single fault and returns its result. Use it to test that the TCK detects a false claim on real
 * servers.
 */
public final class FaultCheck {
    private FaultCheck() {}

    /**
     * Runs the check, and returns its failure or skip message, or empty if it passed.
     *
     * @param servers the harness, which is left open
     * @param reports the report directory
     */
    public static Optional<String> run(Harness servers, Fault fault, Path reports) {
        List<Optional<String>> failures = new ArrayList<>();
        UriTck.run(
                Proxies.override(Harness.class, servers, "close", (args, original) -> null),
                Catalog.all(Profile.current()),
                List.of(check(fault)),
                false,
                reports,
                RepeatCommand.ofCaller(),
                new TestExecutionListener() {
                    @Override
                    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
                        if (test.isTest()) {
                            failures.add(result.getThrowable().map(Throwable::toString));
                        }
                    }
                });
        return failures.isEmpty() ? Optional.of("the check did not run") : failures.get(0);
    }

    /** Returns a view of the harness whose provider additionally claims that the property survives the fault. */
    public static Harness claiming(Harness servers, Property property, Fault fault) {
        return Proxies.override(Harness.class, servers, "route", (args, original) -> {
            Route route = (Route) Objects.requireNonNull(original.call());
            LockProvider raised = new OverclaimingProvider(route.provider(), property, fault);
            return Proxies.override(Route.class, route, "provider", (none, provider) -> raised);
        });
    }

    /**
     * Returns a view of the harness in which injecting the fault does nothing. The TCK must notice this and fail the
     * check. It skips the check of {@link Fault#CONNECTION_RESET} instead, because the client seems to bypass its route.
     */
    public static Harness ignoring(Harness servers, Fault fault) {
        String routeHook = switch (fault) {
            case CLIENT_PARTITION -> "hold";
            case CONNECTION_RESET -> "cut";
            case REPLY_LOST -> "dropNextReply";
            case LATE_REQUEST -> "delayNextRequest";
            default -> "";
        };
        return routeHook.isEmpty()
                ? Proxies.override(
                        Harness.class,
                        servers,
                        "injections",
                        (args, injections) -> ((List<?>) Objects.requireNonNull(injections.call()))
                                .stream().map(each -> ignored((Injection) each)).toList())
                : Proxies.override(
                        Harness.class,
                        servers,
                        "route",
                        (args, route) -> Proxies.override(
                                Route.class,
                                (Route) Objects.requireNonNull(route.call()),
                                routeHook,
                                (none, strike) -> null));
    }

    private static Injection ignored(Injection injection) {
        return Proxies.override(Injection.class, injection, "strike", (args, strike) -> {
            ((Callable<?>) Objects.requireNonNull(args[0])).call();
            return null;
        });
    }

    private static Check check(Fault fault) {
        String name = fault.name().replace("_", "");
        return Catalog.checks().stream()
                .filter(check -> check.family().equals(Check.Family.Guarantees.name()))
                .filter(check -> check.name().toUpperCase(Locale.ROOT).endsWith(name))
                .findFirst()
                .orElseThrow();
    }
}
