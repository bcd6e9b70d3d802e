package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.EngineCheck;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.history.Claims;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks provider discovery, option validation, declared guarantees and the handling of secrets. */
public interface DiscoveryChecks {
    String SECRET = "hunter2-do-not-show";

    @Test
    @Rule("D1")
    @Title("Exactly one provider is found for the scheme")
    default void D1_schemeHasExactlyOneProvider(CheckContext ctx) throws Exception {
        String scheme = ctx.newRoute().provider().scheme();
        assertTrue(
                scheme.matches("[a-z0-9-]+"),
                "the scheme is \"%s\"; it may contain only lower-case letters, digits and hyphens",
                scheme);
        List<String> found = LockProviders.all().stream()
                .filter(p -> p.scheme().equals(scheme))
                .map(p -> p.getClass().getName())
                .toList();
        assertTrue(
                found.size() == 1,
                "ServiceLoader finds %s for \"%s\" (META-INF/services/%s must list it once)",
                found.isEmpty() ? "nothing" : found,
                scheme,
                LockProvider.class.getName());
    }

    @Test
    @Rule("D1")
    @Title("The provider has a marker file for shaded jars")
    default void D1_providerHasAMarkerFileForShadedJars(CheckContext ctx) throws Exception {
        String marker = "META-INF/holdfast/" + ctx.newRoute().provider().scheme();
        assertTrue(
                DiscoveryChecks.class.getClassLoader().getResource(marker) != null,
                "the file %s is missing; it identifies a shaded jar that lost its service file",
                marker);
    }

    @Test
    @Rule("D2")
    @Title("An unknown option is rejected by name")
    default void D2_unknownOptionIsRejectedByName(CheckContext ctx) throws Exception {
        Route route = ctx.newRoute();
        String message = problemsOfOpening(ctx, route, ctx.options(route, "no-such-option=1"));
        assertTrue(message.contains("no-such-option"), "the message does not name the unknown option: %s", message);
        Stream.concat(LockOptions.COMMON.stream(), route.provider().options().stream())
                .map(Option::name)
                .forEach(known -> assertTrue(
                        message.contains(known), "the message does not list the option %s: %s", known, message));
    }

    @Test
    @EngineCheck
    @Rule("D2")
    @Title("Options are validated before a server is contacted")
    default void D2_optionsAreValidatedBeforeConnecting(CheckContext ctx) throws Exception {
        Route route = ctx.newRoute();
        route.cut();
        String message = problemsOfOpening(ctx, route, ctx.options(route, "no-such-option=1"));
        assertTrue(
                message.contains("no-such-option"),
                "with unreachable servers, the message does not name the unknown option: %s",
                message);
    }

    @Test
    @EngineCheck
    @Rule("D3")
    @Title("All invalid options are reported together")
    default void D3_allProblemsAreReportedTogether(CheckContext ctx) throws Exception {
        Route route = ctx.newRoute();
        String message = problemsOfOpening(
                ctx, route, ctx.options(route, "no-such-option=1", "operation-timeout=soon", "namespace=a b"));
        for (String problem : List.of("no-such-option", "soon", "a b")) {
            assertTrue(
                    message.contains(problem),
                    "three options are invalid, but the message does not mention \"%s\": %s",
                    problem,
                    message);
        }
    }

    private static String problemsOfOpening(CheckContext ctx, Route route, LockOptions options) {
        try (LockClient client = ctx.openClient(route, options)) {
            throw failure("%s was opened with invalid options", client);
        } catch (LockConfigurationException e) {
            // Skip the rest of the message, which repeats the options as given.
            return String.join("\n", e.problems());
        } catch (LockException e) {
            throw failure("invalid options were not reported as LockConfigurationException but as %s", e);
        }
    }

    @Test
    @Rule("D4")
    @Title("The effective guarantees do not exceed the declared ones")
    default void D4_effectiveGuaranteesDoNotExceedDeclaredOnes(CheckContext ctx) throws Exception {
        LockGuarantees declared = ctx.declared();
        LockGuarantees effective = ctx.effective();
        Route route = ctx.newRoute();
        LockOptions options = route.provider().normalize(route.options().build());
        assertEquals("declared() of a second call", declared, route.provider().declared(options));
        for (Property property : Property.values()) {
            Set<Fault> more = EnumSet.noneOf(Fault.class);
            more.addAll(effective.faults(property));
            more.removeIf(fault -> Claims.cover(declared, property, fault));
            assertTrue(more.isEmpty(), "%s is effective under %s, which is not declared", property, more);
        }
        assertNotStronger("scope", declared.scope(), effective.scope());
        assertNotStronger("fencing", declared.fencing(), effective.fencing());
        assertNotStronger("reentrancy", declared.reentrancy(), effective.reentrancy());
        assertNotStronger("fairness", declared.fairness(), effective.fairness());
        assertNotStronger("waiting", declared.waiting(), effective.waiting());
        assertTrue(declared.sharedLocks() || !effective.sharedLocks(), "sharedLocks is effective, but is not declared");
        assertEquals("the effective hold model", declared.hold(), effective.hold());
    }

    private static <E extends Enum<E>> void assertNotStronger(String dimension, E declared, E effective) {
        assertTrue(
                effective.compareTo(declared) <= 0,
                "%s is %s in effect, which is more than the declared %s",
                dimension,
                effective,
                declared);
    }

    @Test
    @Rule("D5")
    @Title("The effective guarantees are unconditional, and lowered claims are explained")
    default void D5_effectiveGuaranteesAreUnconditionalAndExplained(CheckContext ctx) throws Exception {
        LockClient client = ctx.newClient().lockClient();
        assertTrue(
                client.guarantees().needs().isEmpty(),
                "effective guarantees must have no needs, but these need %s",
                client.guarantees().needs());
        boolean lowered = !client.guarantees()
                .equals(client.declared().toBuilder().needs().build());
        assertTrue(
                !lowered || !client.observations().isEmpty(),
                "the effective guarantees differ from the declared ones and no observation says why:\n  declared  %s\n  effective %s",
                client.declared(),
                client.guarantees());
    }

    @Test
    @EngineCheck
    @Rule("D6")
    @Title("A client does not open if a requirement is not met")
    default void D6_unmetRequirementIsRefusedAtOpening(CheckContext ctx) throws Exception {
        Route route = ctx.newRoute();
        Require require = unmetRequirement(ctx);
        try (LockClient client = ctx.openClient(route, ctx.options(route), require)) {
            throw failure("%s was opened although %s is required and it offers %s", client, require, ctx.effective());
        } catch (LockConfigurationException e) {
            String message = String.valueOf(e.getMessage());
            for (String reason : require.unmetBy(ctx.effective())) {
                assertTrue(message.contains(reason), "the message does not say \"%s\": %s", reason, message);
            }
        } catch (LockException e) {
            throw failure("an unmet requirement was not reported as LockConfigurationException but as %s", e);
        }
    }

    private static Require unmetRequirement(CheckContext ctx) {
        LockGuarantees g = ctx.effective();
        if (g.safety() != Safety.CORRECTNESS) {
            return Require.correctness();
        }
        if (g.fairness() != Fairness.FIFO) {
            return Require.fifo();
        }
        if (g.reentrancy() != Reentrancy.PER_OWNER) {
            return Require.reentrant();
        }
        for (Property property : Property.values()) {
            for (Fault fault : Fault.values()) {
                if (fault.isClaimable() && !g.survives(property, fault)) {
                    return Require.survives(property, fault);
                }
            }
        }
        throw new SkippedCheck(SkipReason.NOT_APPLICABLE, "the backend meets every possible requirement");
    }

    @Test
    @Exclusive
    @Rule("D7")
    @Title("Secrets are not shown")
    default void D7_secretsAreNotShown(CheckContext ctx) throws Exception {
        Route route = ctx.newRoute();
        // Use a separate namespace, because entries of an authenticated client may be inaccessible to others.
        LockOptions options = route.options()
                .user("somebody")
                .password(SECRET)
                .option("namespace", "tck-secret")
                .build();
        StringBuilder seen = new StringBuilder(options.toString());
        Handler handler = new Handler() {
            @Override
            public void publish(LogRecord entry) {
                synchronized (seen) {
                    seen.append('\n').append(new SimpleFormatter().formatMessage(entry));
                    describe(entry.getThrown(), seen);
                }
            }

            @Override
            public void flush() {}

            @Override
            public void close() {}
        };
        Logger root = Logger.getLogger("");
        Logger own = Logger.getLogger("dev.holdfast.lock");
        Level before = own.getLevel();
        handler.setLevel(Level.ALL);
        root.addHandler(handler);
        // During a run, the library's records do not reach the root logger.
        own.addHandler(handler);
        own.setLevel(Level.ALL);
        // The fallback loggers of client libraries write to standard error.
        PrintStream console = System.err;
        ByteArrayOutputStream written = new ByteArrayOutputStream();
        System.setErr(new PrintStream(written, true, StandardCharsets.UTF_8));
        try (LockClient client = ctx.openClient(route, options)) {
            synchronized (seen) {
                seen.append('\n').append(client).append('\n').append(client.guarantees());
            }
            try (Lease lease = client.acquire(ctx.request(ctx.newLockName()))) {
                synchronized (seen) {
                    seen.append('\n').append(lease);
                }
            }
        } catch (LockException e) {
            synchronized (seen) {
                describe(e, seen);
            }
        } finally {
            System.setErr(console);
            own.setLevel(before);
            own.removeHandler(handler);
            root.removeHandler(handler);
        }
        synchronized (seen) {
            seen.append('\n').append(written.toString(StandardCharsets.UTF_8));
            Thread.getAllStackTraces().keySet().forEach(t -> seen.append('\n').append(t.getName()));
            int at = seen.indexOf(SECRET);
            assertTrue(
                    at < 0,
                    "the password is shown: %s",
                    at < 0
                            ? ""
                            : seen.substring(
                                    Math.max(0, at - 120), Math.min(seen.length(), at + SECRET.length() + 20)));
        }
    }

    private static void describe(@org.jspecify.annotations.Nullable Throwable failure, StringBuilder into) {
        for (Throwable e = failure; e != null; e = e.getCause()) {
            into.append('\n').append(e);
        }
    }
}
