package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.BackendDriver;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.LeaseProbe;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Processes;
import dev.holdfast.lock.tck.process.History;
import dev.holdfast.lock.tck.process.TakerProcess;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TimeZone;
import org.junit.jupiter.api.Test;

/** Checks that clients exclude each other although their machines are set up differently. */
public interface EnvironmentChecks {
    /** Each side holds the lock once, because a difference of zones frees a lock early in only one direction. */
    @Test
    @Title("Processes with different time zones, locales and charsets exclude each other")
    @Under(Condition.CLIENT_SETTINGS)
    @ForAdapters
    @Rule({"E1", "M1"})
    default void E1_timeZoneLocaleAndCharsetDoNotMatter(CheckContext ctx) throws Exception {
        String settings = foreignSettings();
        String variable = "JAVA_TOOL_OPTIONS";
        TakerProcess process = Processes.start(
                ctx,
                "P",
                new History(),
                Map.of(variable, Objects.requireNonNullElse(System.getenv(variable), "") + " " + settings));
        ctx.conditions().recordInjection(Condition.CLIENT_SETTINGS);
        ctx.log("P runs with " + settings);
        TestClient a = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        String suffix = hardestSuffix(ctx, a);

        // A long lease, where the backend offers one, so that the slow start of a process cannot end it.
        Duration lease = ctx.requestWithTripleLease("any").lease();
        String name = ctx.newLockName() + suffix;
        String response = Processes.assertAvailable(process.acquire(name, LocalWaiters.WAIT, lease));
        assertTrue(response.startsWith("granted"), "P requested %s, which was free: %s", name, response);
        if (a.tryAcquire(ctx.request(name)).isPresent()) {
            assertTrue(!process.state(name).equals("HELD"), "%s was granted %s while P holds it", a, name);
        }

        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName() + suffix));
        response = process.acquire(held.name(), Duration.ZERO, lease);
        assertTrue(
                !response.startsWith("granted") || !held.isHeld(),
                "P was granted %s while %s holds it",
                held.name(),
                a);
    }

    /** Returns an ending for names that locales and charsets treat differently. Only a provider must accept any (M1). */
    private static String hardestSuffix(CheckContext ctx, TestClient client) throws InterruptedException {
        for (String suffix : List.of("-Ii-\u00e9", "-Ii")) {
            if (!ctx.isAdapter() || accepts(client, ctx.request(ctx.newLockName() + suffix))) {
                return suffix;
            }
            ctx.log("the adapter does not accept a name that ends with " + suffix);
        }
        return "-i";
    }

    private static boolean accepts(TestClient client, LockRequest request) throws InterruptedException {
        try {
            return client.tryAcquire(request).map(client::release).isPresent();
        } catch (LockUnavailableException | IllegalArgumentException rejected) {
            return false;
        }
    }

    /** Returns JVM options that differ from this JVM's. Turkish has unusual case rules and a decimal comma. */
    private static String foreignSettings() {
        boolean east = TimeZone.getDefault().getRawOffset() > 0;
        boolean turkish = Locale.getDefault().getLanguage().equals("tr");
        boolean utf8 = Charset.defaultCharset().equals(StandardCharsets.UTF_8);
        return "-Duser.timezone=" + (east ? "GMT-11:00" : "GMT+13:00")
                + (turkish ? " -Duser.language=en" : " -Duser.language=tr")
                + " -Duser.extensions=u-nu-arab -Dfile.encoding=" + (utf8 ? "ISO-8859-1" : "UTF-8");
    }

    /** Processes on one machine share their monotonic clock, so no other check would notice a reading on a server. */
    @Test
    @Title("Clients exclude each other although their monotonic clocks have different origins")
    @Under(Condition.CLIENT_CLOCK)
    @Rule({"E1", "L2"})
    default void E1_originOfTheMonotonicClockDoesNotMatter(CheckContext ctx) throws Exception {
        Processes.assumeSupported(ctx);
        TestClient a = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        TestClient b = BackendDriver.newClient(ctx, Duration.ofHours(1));
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName()));
        LeaseProbe.assertExcludes(ctx, held, b, "the monotonic clock of " + b + " is an hour ahead");
    }
}
