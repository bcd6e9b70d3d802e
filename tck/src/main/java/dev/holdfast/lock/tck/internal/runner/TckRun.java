package dev.holdfast.lock.tck.internal.runner;

import static dev.holdfast.lock.tck.internal.runner.CheckExecution.isSkip;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.internal.adapter.AdapterHarness;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.SkipReason;
import dev.holdfast.lock.tck.internal.catalog.Suite;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.JvmExit;
import dev.holdfast.lock.tck.internal.fixture.RouteBypass;
import dev.holdfast.lock.tck.internal.fixture.SkippedCheck;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.history.CheckHistory;
import dev.holdfast.lock.tck.internal.report.BugReport;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.Failure;
import dev.holdfast.lock.tck.internal.report.Finding;
import dev.holdfast.lock.tck.internal.report.MatrixCell;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.FailureAnalysis.Ending;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.function.Executable;
import org.opentest4j.TestAbortedException;

/** One run of a TCK subclass. It executes checks, records their results, and fails if any check did not run. */
public final class TckRun {
    /** Each blocked check costs its whole limit, so a lock that always blocks would make the run last for hours. */
    private static final int MAX_BLOCKED_CHECKS = 3;

    private static final String EXIT = "the JVM was told to exit, as by SIGTERM. This report is incomplete.";

    private final String testClass;
    private final Suite suite;
    private final boolean strict;
    private final Path reportDirectory;
    private final Function<MissingHook, SkipReason> skipReason;
    private final Report report;
    private final RunProgress progress;
    private final ExitHook exitHook;

    /** For each check whose body never started, the reason. */
    private final Map<Check, String> notStarted = new ConcurrentHashMap<>();

    private RepeatCommand repeat = RepeatCommand.ofCaller();
    private List<Check> selected;
    private OptionalInt planned = OptionalInt.empty();
    private boolean partial;
    private boolean onlyReaders;
    private boolean routesBypassed;
    private boolean expiryUnknown;
    private volatile LeaseChoice leaseChoice = LeaseChoice.FIXED;
    private final SetupProblems setupProblems = new SetupProblems(harness -> newContext(null, harness));
    private final AtomicInteger blockedChecks = new AtomicInteger();
    private final AtomicBoolean stopped = new AtomicBoolean();
    private @Nullable Path page;
    private @Nullable LibraryLog log;
    private @Nullable HarnessPool harnesses;
    private CheckContext.@Nullable Settings settings;

    /** Creates a run; {@code skipReason} reads the package-private reason of a {@link MissingHook}. */
    public TckRun(
            String testClass,
            Suite suite,
            boolean strict,
            Path reportDirectory,
            Function<MissingHook, SkipReason> skipReason) {
        this.testClass = testClass;
        this.suite = suite;
        this.strict = strict;
        this.reportDirectory = reportDirectory;
        this.skipReason = skipReason;
        report = new Report(testClass, suite);
        progress = new RunProgress(testClass.replaceFirst("^([a-z0-9_]+\\.)+(?=[A-Z])", ""), report);
        exitHook = new ExitHook(this::reportExit, progress::mayHaveServerFault);
        selected = suite.checks();
    }

    /** Replaces the command that repeats a check, which by default runs the creator of this run again. */
    public void setRepeatCommand(RepeatCommand command) {
        repeat = command;
    }

    /**
     * Limits the run to the families, rules and checks of a comma-separated list. The report lists the others as missing,
     * and goes to a subdirectory.
     */
    public void select(String list) {
        List<String> selectors =
                Arrays.stream(list.split(",", -1)).map(String::strip).toList();
        for (String selector : selectors) {
            if (suite.checks().stream().noneMatch(check -> check.matches(selector))) {
                throw new IllegalArgumentException(
                        "%s names \"%s\", which is no family, rule or check of the %s profile"
                                .formatted(RepeatCommand.ONLY_PROPERTY, selector, suite.name()));
            }
        }
        selected = suite.checks().stream()
                .filter(check -> selectors.stream().anyMatch(check::matches))
                .toList();
        partial = true;
    }

    /** Further limits the run to the checks and modes with readers, if {@link Modes#PROPERTY} has a valid value. */
    public void selectModes(String value) {
        if (!value.equals("shared")) {
            throw new IllegalArgumentException(Modes.PROPERTY + " is \"" + value + "\"; expected shared");
        }
        selected = selected.stream().filter(Check::hasReaders).toList();
        if (selected.isEmpty()) {
            throw new IllegalArgumentException("%s is shared, but %s selects no check with readers"
                    .formatted(Modes.PROPERTY, RepeatCommand.ONLY_PROPERTY));
        }
        onlyReaders = true;
        partial = true;
    }

    /** Sets the total for the progress output, if the caller makes JUnit run only some checks. */
    public void setPlannedChecks(int count) {
        planned = OptionalInt.of(count);
    }

    private int plannedChecks() {
        return planned.orElse(selected.size());
    }

    /** Returns the checks that must run. */
    public List<Check> selected() {
        return selected;
    }

    /** Returns the directory of the report files. */
    public Path directory() {
        return partial ? reportDirectory.resolve(RepeatCommand.DIRECTORY) : reportDirectory;
    }

    private void begin() throws IOException {
        log = LibraryLog.divertTo(directory().resolve(testClass + ".log"));
        progress.start(plannedChecks());
        exitHook.install();
    }

    /** Opens the first harness and reads the provider's guarantees. */
    public void open(Callable<Harness> factory, Function<Harness, TestClock> clockOf) throws Exception {
        begin();
        harnesses = new HarnessPool(factory);
        Harness harness = harnesses.openFirst();
        TestClock clock = clockOf.apply(harness);
        if (!clock.isVirtual()) {
            // On virtual time each harness would need its own clock, and more harnesses would not save time.
            harnesses.growToConfiguredSize();
        }
        try {
            settings = new TimeLimit("opening and closing the first client", TimeLimit.CLIENTS)
                    .call(() -> describeProvider(harness, clock));
        } catch (TimeLimit.Exceeded e) {
            stop(String.valueOf(e.getMessage()));
            throw e;
        }
        probeRoutes(harness);
        chooseLease(harness);
    }

    /** Chooses the lease if the user has set none. If the measurement fails, the checks will show the cause. */
    private void chooseLease(Harness harness) throws Exception {
        CheckContext ctx = newContext(null, harness);
        if (LeaseChoice.applies(ctx)) {
            new CheckExecution(ctx, new TimeLimit("the probe", TimeLimit.CLIENTS))
                    .run(() -> leaseChoice = LeaseChoice.measure(ctx));
            report.setLease(harness.lease().multipliedBy(leaseChoice.factor()));
        }
    }

    private CheckContext.Settings describeProvider(Harness harness, TestClock clock) throws Exception {
        return clock.run(() -> {
            try (Route route = harness.route();
                    LockClient client =
                            clock.open(route.provider(), route.options().build())) {
                report.setProvider(
                        harness,
                        route.provider().scheme(),
                        route.provider().getClass().getName(),
                        clock.isVirtual());
                report.setVersions(
                        Versions.of(harness, Versions.of(route.provider().getClass())));
                report.setGuarantees(client.declared(), client.guarantees(), client.observations());
                report.setAssumptions(client.assumptions());
                return new CheckContext.Settings(clock, suite, strict, client.declared(), client.guarantees());
            }
        });
    }

    /** Opens the run of an adapter, whose caller closes the harness. */
    void open(AdapterHarness harness, TestClock clock) throws Exception {
        LockGuarantees claims = harness.guarantees();
        begin();
        report.setAdapter(testClass);
        report.setVersions(Versions.of(harness, Versions.ofAdapter(harness.adapterClass())));
        report.setGuarantees(claims, claims, List.of());
        report.setAssumptions(harness.assumptions());
        settings = new CheckContext.Settings(clock, suite, strict, claims, claims);
        probeRoutes(harness);
        Throwable failure = setupProblems.measureExpiry(harness);
        if (failure instanceof AssertionError && !(failure instanceof TimeLimit.Exceeded)) {
            // A library may refuse a free lock after one slow response.
            failure = setupProblems.measureExpiry(harness);
        }
        if (failure != null && !isSkip(failure)) {
            expiryUnknown = true;
            report.addNote("No race with the lock's expiry counts as passed. Repeat the run, and declare a constant"
                    + " expiry with AdapterTck.lease. The measurement of the expiry failed: "
                    + Objects.requireNonNullElse(failure.getMessage(), failure));
        }
    }

    /** Finds out whether network faults reach the clients. If the probe fails, the checks will show the cause. */
    private void probeRoutes(Harness harness) throws Exception {
        CheckContext ctx = newContext(null, harness);
        // Servers on virtual time have no addresses to discover.
        if (!ctx.clock().isVirtual()) {
            AtomicBoolean bypassed = new AtomicBoolean();
            Throwable failure = new CheckExecution(ctx, new TimeLimit("the probe", TimeLimit.CLIENTS))
                    .run(() -> bypassed.set(RouteBypass.probe(ctx)))
                    .failure();
            routesBypassed = bypassed.get();
            if (routesBypassed) {
                report.addNote(ctx.isAdapter() ? RouteBypass.ADAPTER_NOTE : RouteBypass.NOTE);
            } else if (failure != null && !isSkip(failure)) {
                report.addNote(
                        "Network faults may have missed the clients, because the probe for a bypassed route failed: "
                                + Objects.requireNonNullElse(failure.getMessage(), failure));
            }
        }
    }

    private synchronized void stop(String cause) {
        if (!stopped.getAndSet(true)) {
            report.addNote("The run stopped early, because " + cause);
        }
    }

    /** Returns the reason why no further check may start, if there is one. */
    public Optional<String> stopReason() {
        return stopped.get() ? Optional.of("the run stopped early") : Optional.empty();
    }

    public Suite suite() {
        return suite;
    }

    public Report report() {
        return report;
    }

    public HarnessPool harnesses() {
        return Objects.requireNonNull(harnesses, "the run is not open");
    }

    /** Creates the fixture for a check; {@code check} is null for a test that the subclass added. */
    public CheckContext newContext(@Nullable Check check, Harness harness) {
        List<Modes> modes = check == null ? List.of(Modes.EXCLUSIVE) : suite.modes(check);
        CheckContext ctx = new CheckContext(
                harness,
                Objects.requireNonNull(settings, "the run is not open"),
                check == null || check.isExclusive(),
                onlyReaders ? Modes.WITH_READERS : modes);
        ctx.setRoutesBypassed(routesBypassed);
        ctx.setLeaseFactor(leaseChoice.factor());
        ctx.setMeasuredExpiry(
                setupProblems.measuredExpiry(), setupProblems.expiryProblem().isPresent());
        return ctx;
    }

    /** Records why JUnit did not start a check. */
    public void recordNotStarted(Check check, String reason) {
        notStarted.put(check, reason);
    }

    /** Runs a check, records its result, and throws the failure or skip that JUnit should report. */
    public void execute(Check check, CheckContext ctx, Executable body) throws Exception {
        if (stopped.get()) {
            throw new TestAbortedException(stopReason().orElseThrow());
        }
        long from = System.nanoTime();
        CheckExecution execution = new CheckExecution(ctx, CheckExecution.limitOf(check, ctx));
        progress.began(check);
        Ending ending = execution.run(body);
        progress.ended(check);
        if (JvmExit.hasBegun()) {
            // Other shutdown hooks close the clients and the servers, so this result says nothing about the lock.
            stop(EXIT);
            throw new TestAbortedException(EXIT);
        }
        Throwable failure = ending.failure();
        if (failure instanceof TimeLimit.Exceeded) {
            if (ctx.clock().isVirtual() || (check.isExclusive() && !execution.hasRestoredServers())) {
                stop("the check \"" + check.title()
                        + "\" reached its time limit, and may have left the servers unusable.");
            } else if (blockedChecks.incrementAndGet() == MAX_BLOCKED_CHECKS) {
                stop(MAX_BLOCKED_CHECKS
                        + " checks reached their time limits. Their failures show the blocked threads.");
            }
        }
        if (FailureAnalysis.mayBeDueToLoad(ctx, ending) && leaseChoice.allowsLongerLease(ctx)) {
            repeatWithLongerLease(
                    check, ctx, String.valueOf(Objects.requireNonNull(failure).getMessage()));
            return;
        }
        boolean unsafe = !ending.history().violations().isEmpty();
        long millis = (System.nanoTime() - from) / 1_000_000;
        Optional<String> wrongLease =
                setupProblems.explain(ctx, ending.history().evidence());
        if (wrongLease.isPresent()) {
            throw reportFailure(check, ctx, setupFailure(wrongLease.get(), millis), failure);
        }
        if (failure == null && mayHaveMissedServers(check, ctx)) {
            String reason = "the lock uses servers that the TCK does not know";
            failure = new SkippedCheck(SkipReason.NOT_INJECTABLE, reason);
            ctx.cells()
                    .replaceAll(cell -> cell.counterExample().isEmpty()
                            ? MatrixCell.untested(cell.property(), cell.fault(), ctx.effective(), reason)
                            : cell);
        }
        if (failure == null && expiryUnknown && ctx.reliesOnExpiry()) {
            failure = ctx.missedRace("the lock's expiry could not be measured");
        }
        ctx.cells().forEach(report::add);
        ctx.conditions().setFaultFreeUntil(ctx.history().faultFreeUntil());
        ctx.conditions().recordUnclaimed(check, ending.history());
        report.add(check, ctx.conditions());
        report.add(check, ctx.events().all(ending.history()), unsafe || (failure != null && !isSkip(failure)));
        if (unsafe) {
            // Evidence fails a check even if the check's own assertions passed, or it ended as skipped.
            boolean ownFailure = failure != null && !isSkip(failure) && !(failure instanceof TestAbortedException);
            throw reportFailure(
                    check,
                    ctx,
                    FailureAnalysis.result(check, ctx, ownFailure ? ending : ending.with(null), millis),
                    failure);
        }
        if (failure == null && !ctx.isUsed()) {
            failure = Violation.inconclusive("the check did not run: its invocation was skipped");
        }
        if (failure instanceof MissingHook missing) {
            failure = new SkippedCheck(skipReason.apply(missing), String.valueOf(missing.getMessage()));
        }
        if (failure == null) {
            report.add(check, new CheckResult(CheckResult.Outcome.PASSED, null, "", millis));
            return;
        }
        if (failure instanceof SkippedCheck skipped) {
            report.add(check, new CheckResult(CheckResult.Outcome.SKIPPED, skipped.reason(), skipped.detail(), millis));
            throw skipped;
        }
        if (failure instanceof TestAbortedException aborted) {
            report.add(
                    check,
                    new CheckResult(CheckResult.Outcome.ABORTED, null, String.valueOf(aborted.getMessage()), millis));
            throw new AssertionError(
                    "a check cannot be skipped by an assumption; throw MissingHook instead: " + aborted.getMessage(),
                    aborted);
        }
        Optional<String> setupProblem = setupProblems.explain(check, ctx, failure);
        throw reportFailure(
                check,
                ctx,
                setupProblem.isPresent()
                        ? setupFailure(setupProblem.get(), millis)
                        : FailureAnalysis.result(check, ctx, ending.with(failure), millis),
                failure);
    }

    private static CheckResult setupFailure(String problem, long millis) {
        Finding finding = new Finding(Finding.Kind.SETUP, List.of(), problem);
        return new CheckResult(
                CheckResult.Outcome.FAILED, null, problem, millis, Set.of(), finding, CheckHistory.EMPTY);
    }

    /** A provider needs no such rule, because it fails the check of G5 if it works without the harness's servers. */
    private boolean mayHaveMissedServers(Check check, CheckContext ctx) {
        return routesBypassed
                && ctx.isAdapter()
                && check.condition() != Condition.NO_FAULT
                && check.condition() != Condition.FAILOVER
                && check.isExclusive();
    }

    private void repeatWithLongerLease(Check check, CheckContext failed, String observation) throws Exception {
        CheckContext ctx = newContext(check, failed.harness());
        ctx.setLeaseFactor(failed.leaseFactor() * 2);
        report.addNote("%s was repeated with a lease of %s, because an operation was late or failed. With %s: %s"
                .formatted(
                        check.name(), Describe.duration(ctx.lease()), Describe.duration(failed.lease()), observation));
        execute(check, ctx, () -> CheckExecution.invoke(check.method(), ctx));
    }

    /** Records the result and the bug report of a failed check, and returns that report as the error for JUnit. */
    private AssertionError reportFailure(Check check, CheckContext ctx, CheckResult result, @Nullable Throwable cause) {
        report.add(check, result);
        BugReport bug = BugReport.of(
                new Failure(check, result, ctx.conditions()),
                ctx.events().all(result.history()),
                ctx.heldRequests(),
                report.versions(),
                repeat.of(check, ctx.seed()));
        report.add(bug);
        AssertionError error = new AssertionError(bug.toString().stripTrailing(), cause);
        // The frames of this class and of JUnit say nothing, and the cause has those of the check.
        error.setStackTrace(new StackTraceElement[0]);
        return error;
    }

    /** Closes the harnesses, writes the report, and fails if any check has no result. */
    public void close() {
        Exception closeFailure = harnesses == null ? null : harnesses.closeAll();
        List<String> missing = selected.stream()
                // A run that has stopped has already failed.
                .filter(check -> report.result(check) == null && !stopped.get())
                .map(check -> check.family() + "." + check.name() + " (" + whyMissing(check) + ")")
                .toList();
        Path written = writeReport();
        detach();
        if (!missing.isEmpty()) {
            throw new AssertionError("%d of %d checks of %s did not run, which is not allowed; the report is %s:\n  %s"
                    .formatted(
                            missing.size(), suite.checks().size(), testClass, written, String.join("\n  ", missing)));
        }
        if (closeFailure != null) {
            throw new AssertionError("the harness could not be closed: " + closeFailure, closeFailure);
        }
    }

    /** Ends the run's logging, its progress output and its wait for the JVM's exit. Idempotent. */
    void detach() {
        progress.stop();
        if (log != null) {
            log.close();
            log = null;
        }
        exitHook.remove();
    }

    private void reportExit() {
        stop(EXIT);
        progress.stop();
        int finished = report.results().size() - report.count(CheckResult.Outcome.MISSING);
        System.err.println("The TCK was stopped after %d of %d checks. Its incomplete report is %s"
                .formatted(finished, plannedChecks(), writeReport().toAbsolutePath()));
    }

    private String whyMissing(Check check) {
        return notStarted.getOrDefault(check, stopReason().orElse("hidden, filtered or never reached"));
    }

    /** Writes only once, because an exiting JVM could halt in the middle of a second write. */
    private synchronized Path writeReport() {
        if (page != null) {
            return page;
        }
        for (Check check : suite.checks()) {
            if (report.result(check) == null) {
                report.add(check, new CheckResult(CheckResult.Outcome.MISSING, null, whyMissing(check), 0));
            }
        }
        // The report already has a note for a problem that has failed a check.
        setupProblems
                .expiryProblem()
                .filter(problem -> report.failures().stream()
                        .noneMatch(f -> f.result().detail().equals(problem)))
                .ifPresent(problem -> report.addNote("The TCK measured that " + problem + "."));
        report.setDuration(progress.elapsed().toMillis());
        page = report.write(directory());
        return page;
    }
}
