package dev.holdfast.lock.tck.internal.fault;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.SkipReason;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.report.MatrixCell;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates exclusion, token order and progress under one fault. A violation fails the check if the provider claims the
 * property; otherwise it is reported as a counterexample.
 *
 * <p>A fault that is declared impossible counts as claimed, or that declaration would be the cheapest way to
 * CORRECTNESS. One scenario covers all three properties, on several locks, because a real fault takes seconds.
 */
public final class FaultScenario {
    private static final int SYNC_SAMPLES = 5;

    private final CheckContext ctx;
    private final Fault fault;
    private final List<String> injections = new ArrayList<>();

    /** Properties that were evaluated, with any result. */
    private final Set<Property> evaluated = EnumSet.noneOf(Property.class);

    /** Claimed properties that were observed to hold. */
    private final Set<Property> preserved = EnumSet.noneOf(Property.class);

    /** Claimed properties that were observed to be violated. */
    private final Set<Property> refuted = EnumSet.noneOf(Property.class);

    private final Map<Property, String> counterExamples = new EnumMap<>(Property.class);
    private final List<String> failures = new ArrayList<>();
    private LockGuarantees claims;

    private FaultScenario(CheckContext ctx, Fault fault) {
        this.ctx = ctx;
        this.fault = fault;
        this.claims = ctx.effective();
    }

    /** Injects the fault and records observations. */
    public interface Body {
        /** Runs the scenario. */
        void run(FaultScenario scenario) throws Exception;
    }

    /** Runs the body, adds the results to the guarantee matrix, and fails if a claim was violated or not shown. */
    public static void run(CheckContext ctx, Fault fault, Body body) throws Exception {
        FaultScenario scenario = new FaultScenario(ctx, fault);
        try {
            body.run(scenario);
        } catch (MissingHook missing) {
            if (scenario.evaluated.isEmpty()) {
                scenario.reportUntested(String.valueOf(missing.getMessage()));
                if (ctx.effective().impossible().contains(fault)) {
                    throw new SkippedCheck(SkipReason.NOT_APPLICABLE, fault + " is declared impossible here");
                }
                throw missing;
            }
            scenario.injections.add(String.valueOf(missing.getMessage()));
        } catch (SkippedCheck skipped) {
            scenario.reportUntested(skipped.detail());
            throw skipped;
        } catch (AssertionError e) {
            scenario.report(true);
            throw e;
        }
        scenario.report(false);
        assertTrue(scenario.failures.isEmpty(), "%s", String.join("; ", scenario.failures));
    }

    /** Returns the fencing token of the lease, or 0 if it has none. */
    public static long tokenOrZero(Lease lease) {
        return lease.findToken().orElse(0);
    }

    public CheckContext context() {
        return ctx;
    }

    /** Runs each of the harness's injections of this server fault. */
    public void injectAll() throws Exception {
        ctx.servers().requireExclusiveAccess();
        List<Injection> available = ctx.harness().injections(fault);
        if (available.isEmpty()) {
            throw new MissingHook("injections(" + fault + ")");
        }
        for (Injection injection : available) {
            new InjectionRun(this, fault, injection).run();
        }
    }

    /** Starts an injection. Later observations are compared with the given claims. */
    public void beginFault(String description, LockGuarantees claims) {
        injections.add(description);
        this.claims = claims;
        ctx.events().fault(description);
    }

    /** Records that the property was observed to hold. */
    public void recordPreserved(Property property) {
        if (applies(property)) {
            evaluated.add(property);
            if (claims.survives(property, fault)) {
                preserved.add(property);
            }
        }
    }

    /** Records that the property was violated. */
    public void recordViolation(Property property, String format, @Nullable Object... args) {
        if (!applies(property)) {
            return;
        }
        evaluated.add(property);
        String text = failure(format, args).getMessage() + " (" + injections.get(injections.size() - 1) + ")";
        counterExamples.putIfAbsent(property, text);
        ctx.log(property + " is broken: " + text);
        if (claims.survives(property, fault)) {
            refuted.add(property);
            failures.add(property + " under " + fault
                    + (claims.impossible().contains(fault) ? ", which is said to be impossible here" : " is claimed")
                    + ", and " + text);
        }
    }

    /** Records whether the token of a lease exceeds that of an earlier grant, which {@code earlier} describes. */
    public void checkTokenOrder(Lease next, long earlierToken, String earlier) {
        if (next.findToken().isEmpty()) {
            return;
        }
        if (next.token() > earlierToken) {
            recordPreserved(Property.TOKEN_ORDER);
        } else {
            recordViolation(
                    Property.TOKEN_ORDER,
                    "%s was granted with %s token %d after %s with token %d",
                    next.name(),
                    next.token() == earlierToken ? "the same" : "the smaller",
                    next.token(),
                    earlier,
                    earlierToken);
        }
    }

    private boolean applies(Property property) {
        return MatrixCell.exists(property, fault)
                && (property != Property.TOKEN_ORDER || claims.fencing().compareTo(Fencing.ORDERED) >= 0);
    }

    private void reportUntested(String reason) throws Exception {
        for (Property property : Property.values()) {
            if (!MatrixCell.exists(property, fault)) {
                continue;
            }
            MatrixCell cell = MatrixCell.untested(property, fault, ctx.effective(), reason);
            if (cell.claimed() && fault == Fault.POWER_LOSS && serversSyncGrants()) {
                String evidence = "the servers synced each of " + SYNC_SAMPLES + " grants to disk before responding";
                cell = new MatrixCell(
                        property, fault, true, MatrixCell.Evidence.OBSERVED, List.of(reason, evidence), "", false);
            } else if (cell.claimed()) {
                String source = ctx.harness().argument(fault).orElse("no source is given");
                cell = new MatrixCell(
                        property, fault, true, MatrixCell.Evidence.ARGUED, List.of(reason, source), "", false);
                if (ctx.isStrict()) {
                    ctx.addCell(cell);
                    throw failure(
                            "%s under %s is claimed and only argued (%s; %s); a strict run requires a test",
                            property, fault, reason, source);
                }
            }
            ctx.addCell(cell);
        }
    }

    private boolean serversSyncGrants() throws Exception {
        try {
            TestClient client = ctx.newClient();
            for (int i = 0; i < SYNC_SAMPLES; i++) {
                if (!ctx.harness().isSeenToSync(() -> client.assertAcquires(ctx.request(ctx.newLockName())))) {
                    return false;
                }
            }
            return true;
        } catch (MissingHook e) {
            return false;
        }
    }

    private void report(boolean checkFailed) {
        LockGuarantees effective = ctx.effective();
        for (Property property : Property.values()) {
            if (!MatrixCell.exists(property, fault)) {
                continue;
            }
            boolean claimed = effective.faults(property).contains(fault);
            String example = counterExamples.getOrDefault(property, "");
            boolean impossible = effective.impossible().contains(fault)
                    || (property == Property.TOKEN_ORDER && effective.fencing().compareTo(Fencing.ORDERED) < 0);
            if (claimed && !checkFailed && !refuted.contains(property) && !preserved.contains(property)) {
                refuted.add(property);
                failures.add(property + " under " + fault
                        + " is claimed and was not proved: no lease or token outlasted"
                        + " the fault (configure longer leases with Harness.lasting()); injected: " + injections);
            }
            MatrixCell.Evidence evidence;
            if (refuted.contains(property) || (checkFailed && claimed)) {
                evidence = MatrixCell.Evidence.REFUTED;
            } else if (claimed) {
                evidence = MatrixCell.Evidence.TESTED;
            } else {
                evidence = impossible ? MatrixCell.Evidence.NOT_APPLICABLE : MatrixCell.Evidence.WITNESSED;
            }
            boolean underDeclared = evidence == MatrixCell.Evidence.WITNESSED
                    && fault.isClaimable()
                    && evaluated.contains(property)
                    && example.isEmpty();
            ctx.addCell(new MatrixCell(
                    property, fault, claimed, evidence, List.copyOf(injections), example, underDeclared));
        }
    }
}
