package dev.holdfast.lock.tck.internal.fault;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.JvmExit;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.history.CheckHistory;
import dev.holdfast.lock.tck.internal.history.Claims;
import dev.holdfast.lock.tck.internal.history.Evidence;
import dev.holdfast.lock.tck.internal.history.HistoryRecorder.Disruption;
import dev.holdfast.lock.tck.internal.report.MatrixCell;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates exclusion, token order and progress under one fault. A violation fails the check if the provider claims the
 * property; otherwise it is reported as a counterexample. Violations of exclusion and token order come only from the
 * check's history.
 *
 * <p>One scenario covers all three properties, on several locks, because a real fault takes seconds.
 */
public final class FaultScenario {
    private static final int SYNC_SAMPLES = 5;

    /** Keeps the repetitions of a fault on slow servers within the check's time limit. */
    private static final Duration REPEAT_TIME = Duration.ofMinutes(1);

    private final CheckContext ctx;
    private final Fault fault;
    private final List<Modes> allModes;
    private final List<String> injections = new ArrayList<>();

    /** Properties that were evaluated, with any result. */
    private final Set<Property> evaluated = EnumSet.noneOf(Property.class);

    /** Claimed properties that were observed to hold. */
    private final Set<Property> preserved = EnumSet.noneOf(Property.class);

    /** Claimed properties that were observed to be violated. */
    private final Set<Property> refuted = EnumSet.noneOf(Property.class);

    private final Map<Property, String> counterExamples = new EnumMap<>(Property.class);
    private final List<String> failures = new ArrayList<>();
    /** The start of each injection, on the time base of the history. */
    private final NavigableMap<Long, String> injectedAt = new TreeMap<>();

    private LockGuarantees claims;
    private Modes modes = Modes.EXCLUSIVE;
    private Disruption disruption = () -> {};

    private FaultScenario(CheckContext ctx, Fault fault) {
        this.ctx = ctx;
        this.fault = fault;
        this.claims = ctx.effective();
        allModes = ctx.modes();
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
        } catch (AssertionError | LockException e) {
            scenario.report(true);
            throw e;
        }
        // Each body verifies its fault, and evaluates nothing before it has done so.
        ctx.conditions().recordInjection(Condition.of(fault));
        scenario.report(false);
        if (!scenario.failures.isEmpty()) {
            String text = String.join("; ", scenario.failures);
            if (scenario.refuted.isEmpty()) {
                throw Violation.inconclusive("%s", text);
            }
            if (scenario.preserved.contains(Property.EXCLUSION)) {
                ctx.conditions().recordSafetyProbedAfterOutage();
            }
            throw scenario.refuted.contains(Property.PROGRESS) ? Violation.noProgress("%s", text) : failure("%s", text);
        }
    }

    /** Like {@link #run}, but runs the body once for each of the check's modes, which {@link #modes()} then returns. */
    public static void runInEachMode(CheckContext ctx, Fault fault, Body body) throws Exception {
        run(ctx, fault, scenario -> {
            for (Modes each : scenario.allModes) {
                scenario.modes = each;
                body.run(scenario);
            }
        });
    }

    /** Returns the fencing token of the lease, or 0 if it has none. */
    public static long tokenOrZero(Lease lease) {
        return lease.findToken().orElse(0);
    }

    public CheckContext context() {
        return ctx;
    }

    /** Returns the modes of the current pass of {@link #runInEachMode}. */
    public Modes modes() {
        return modes;
    }

    /** Runs each of the harness's injections of this server fault, with locks in all of the check's modes at once. */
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

    /**
     * Runs each injection, and repeats the last, which by default hits all nodes. A server that confirms a write too
     * early loses it only if the fault strikes in that moment.
     *
     * @param times how often the last injection runs at most; the gate profile runs it once
     */
    public void injectRepeatedly(int times) throws Exception {
        long from = ctx.now();
        injectAll();
        // Virtual time does not limit the processor time of the repetitions.
        int limit = ctx.isGateProfile() ? 1 : ctx.clock().isVirtual() ? ctx.rounds(10, times) : times;
        int count = 1;
        while (count < limit
                && ctx.since(from).compareTo(REPEAT_TIME) < 0
                && mayBeReportedSafe()
                && !JvmExit.hasBegun()) {
            List<Injection> fresh = ctx.harness().injections(fault);
            new InjectionRun(this, fault, fresh.get(fresh.size() - 1)).run();
            injections.remove(injections.size() - 1); // The report names each injection once.
            count++;
        }
        if (count > 1) {
            injections.add("the last fault was injected " + count + " times");
        }
    }

    /** An adapter claims nothing under these faults, but its verdict says "passed" if no injection shows evidence. */
    private boolean mayBeReportedSafe() {
        CheckHistory history = ctx.history().snapshot();
        boolean unrefuted = ctx.isAdapter()
                ? evaluated.contains(Property.EXCLUSION) && history.evidence().isEmpty()
                : isClaimed(Property.EXCLUSION) || isClaimed(Property.TOKEN_ORDER);
        return unrefuted && failures.isEmpty() && history.violations().isEmpty();
    }

    /** Starts an injection. Later observations are compared with the given claims. */
    public void beginFault(String injection, LockGuarantees claims) {
        String description = modes.describe(injection);
        injections.add(description);
        this.claims = claims;
        injectedAt.put(ctx.events().elapsed(), description);
        disruption.end();
        disruption = ctx.history().beginFault(fault, claims);
        ctx.events().fault(description);
    }

    /** Records a part of the scenario that the harness cannot run, for the report. */
    void recordOmission(String reason) {
        if (!injections.contains(reason)) {
            injections.add(0, reason);
        }
    }

    /** Records that the property was observed to hold. */
    public void recordPreserved(Property property) {
        if (applies(property)) {
            evaluated.add(property);
            if (isClaimed(property)) {
                preserved.add(property);
            }
        }
    }

    /** Returns whether the provider claims the property under the current injection. */
    public boolean isClaimed(Property property) {
        return Claims.cover(claims, property, fault);
    }

    /** Records that clients made no progress. */
    public void recordNoProgress(String format, @Nullable Object... args) {
        if (applies(Property.PROGRESS)) {
            recordViolation(
                    Property.PROGRESS,
                    failure(format, args).getMessage() + " (" + injections.get(injections.size() - 1) + ")",
                    isClaimed(Property.PROGRESS));
        }
    }

    /** Records that token order held if the lease's token exceeds that of an earlier grant. */
    public void compareTokens(Lease next, long earlierToken) {
        if (tokenOrZero(next) > earlierToken) {
            recordPreserved(Property.TOKEN_ORDER);
        }
    }

    /** Takes the strongest evidence against each safety property from the history. */
    private void recordEvidence() {
        for (Evidence evidence : ctx.history().snapshot().evidence()) {
            Map.Entry<Long, String> injection =
                    injectedAt.floorEntry(evidence.second().grantedAt());
            if (injection != null
                    && applies(evidence.property())
                    && !counterExamples.containsKey(evidence.property())) {
                recordViolation(
                        evidence.property(), evidence + " (" + injection.getValue() + ")", evidence.isViolation());
            }
        }
    }

    private void recordViolation(Property property, String text, boolean claimed) {
        evaluated.add(property);
        counterExamples.putIfAbsent(property, text);
        ctx.log(property + " is broken: " + text);
        if (claimed) {
            refuted.add(property);
            failures.add(property + " under " + fault
                    + (claims.impossible().contains(fault) ? ", which is said to be impossible here" : " is claimed")
                    + ", and " + text);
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
                    throw Violation.inconclusive(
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
        recordEvidence();
        LockGuarantees effective = ctx.effective();
        for (Property property : Property.values()) {
            if (!MatrixCell.exists(property, fault)) {
                continue;
            }
            boolean claimed = effective.faults(property).contains(fault);
            String example = counterExamples.getOrDefault(property, "");
            boolean impossible = effective.impossible().contains(fault)
                    || (property == Property.TOKEN_ORDER && effective.fencing().compareTo(Fencing.ORDERED) < 0);
            boolean unproved = claimed && !refuted.contains(property) && !preserved.contains(property);
            if (unproved && !checkFailed) {
                String remedy = ctx.isAdapter()
                        ? "configure and declare a longer lease or session"
                        : "configure longer leases with Harness.lasting()";
                failures.add(property + " under " + fault
                        + " is claimed and was not proved: no lease or token outlasted"
                        + " the fault (" + remedy + "); injected: " + injections);
            }
            MatrixCell.Evidence evidence;
            if (refuted.contains(property)) {
                evidence = MatrixCell.Evidence.REFUTED;
            } else if (unproved || (checkFailed && claimed)) {
                evidence = MatrixCell.Evidence.INCONCLUSIVE;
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
