package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the TCK against deliberate defects: saboteurs in the backend and mutants in lock-api. Each defect must fail its
 * intended check with the expected message, every check must detect some defect, and correct backends must pass.
 * The checks that run must record evidence of two holders or of tokens out of order for the {@link UnsafeDefects}, and
 * for no other defect.
 *
 * <p>Each defect runs against the checks that it is expected to fail, because all pairs take hours. Two system
 * properties take a regular expression that must match the whole name: {@code holdfast.kill} selects defects, and
 * {@code holdfast.kill.checks} selects the checks to run instead, whose unexpected failures are rejected. Use them to
 * run a new check against all defects, or a new defect against all checks.
 */
@Tag("full")
class KillMatrixIT {
    private static final ThreadLocal<Saboteur> CURRENT = new ThreadLocal<>();

    private static final String DEFECT_FILTER = System.getProperty("holdfast.kill", "");
    private static final String CHECK_FILTER = System.getProperty("holdfast.kill.checks", "");
    private static final int PROCESSORS = Runtime.getRuntime().availableProcessors();

    /**
     * Checks that need real threads, connections or processes. {@link RealTimeKillSupport}'s subclasses cover them, and
     * {@code SeededBugsIT} covers late requests after an expiry, faults at each request, and clients with other settings.
     */
    private static final Set<String> ONLY_ON_REAL_TIME = Set.of(
            "C5_noConnectionIsLeft",
            "C5_noThreadIsLeft",
            "C7_libraryThreadsAreDaemons",
            "C7_processEndsWithoutClosing",
            "E1_originOfTheMonotonicClockDoesNotMatter",
            "E1_processesExcludeEachOther",
            "E1_timeZoneLocaleAndCharsetDoNotMatter",
            "E5_contendingProcessesNeverOverlap",
            "E5_wallClocksThatDifferDoNotMatter",
            "G1_underConnectionResetAtEachRequest",
            "G1_underReplyLostAtEachRequest",
            "G8_renewalRacesWithExpiry",
            "G8_requestArrivesAfterAnotherHoldersRelease",
            // The examples' AdaptersIT covers this one.
            "G8_timedOutRequestRacesWithTheSameCaller",
            "L2_jumpsOfTheWallClockChangeNothing",
            "L8_killedHolderBlocksForItsLeaseOnly",
            "P5_waitingVirtualThreadsDoNotPinTheirCarriers",
            "S4_leaseOnPausedServersEndsBeforeTheNextGrant",
            "S4_pausedHoldersLateWriteIsRejected",
            "S4_leaseOfAPausedProcessEndsBeforeTheNextGrant",
            "W8_killedWaiterDoesNotBlockTheQueue");

    /** Checks that measure the heap, which any concurrent run would disturb. */
    private static final Set<String> MEASURE_HEAP =
            Set.of("C8_idleLocksUseNoClientMemory", "G7_loadUnderFaultsLeaksNoResources");

    static class Sabotaged extends LockProviderTck {
        @Override
        protected Harness harness() {
            Saboteur saboteur = CURRENT.get();
            return saboteur.interceptor().get().harness(saboteur.fair(), saboteur.durable());
        }
    }

    static class Reference extends LockProviderTck {
        @Override
        protected Harness harness() {
            return new MemoryHarness(true);
        }
    }

    /** Claims neither reentrancy nor shared locks. */
    static class MinimalReference extends LockProviderTck {
        @Override
        protected Harness harness() {
            return new MemoryHarness(true, true, new GuaranteeOverride() {
                @Override
                protected LockGuarantees change(LockGuarantees g) {
                    return g.toBuilder()
                            .reentrancy(Reentrancy.NONE)
                            .sharedLocks(false)
                            .build();
                }
            }::around);
        }
    }

    /** A saboteur or mutant, with an action that runs its checks and returns the failure messages by check. */
    private record Defect(
            String name, String message, String detectedBy, Set<String> mayFail, Callable<Map<String, String>> run) {}

    @TempDir
    Path reports = Path.of("");

    private final List<String> table = new ArrayList<>();
    private final List<String> problems = new ArrayList<>();
    private final List<String> details = new ArrayList<>();
    private final Set<String> detectingChecks = new TreeSet<>();

    @Test
    void correctBackendsPassEveryCheck() throws Exception {
        Saboteur plain = Saboteur.of("the reference", BackendInterceptor::new, "", "");
        List<Saboteur> references = new ArrayList<>(List.of(
                plain,
                Saboteur.of("an unfair server", BackendInterceptor::new, "", "").onUnfairServer()));
        for (int nodes : List.of(3, 4, 5)) {
            references.add(Saboteur.of("a cluster of " + nodes, () -> new QuorumCluster(nodes), "", ""));
        }
        for (Fault fault : ExtraFaultClaim.FAULTS) {
            references.add(Saboteur.of("a backend that survives " + fault, () -> new ExtraFaultClaim(fault), "", ""));
        }
        List<String> checks = CheckRunner.allChecks().stream()
                .filter(check -> !MEASURE_HEAP.contains(check))
                .toList();
        run(references.stream().map(reference -> defect(reference, checks)).toList(), PROCESSORS)
                .forEach((reference, failures) ->
                        assertThat(failures).as(reference.name()).isEmpty());
        assertThat(failures(MinimalReference.class, CheckRunner.allChecks())).isEmpty();
    }

    @Test
    void everyDefectIsDetectedByItsCheck() throws Exception {
        Map<Boolean, List<Defect>> byHeapUse = defects().stream()
                .filter(defect -> DEFECT_FILTER.isEmpty() || defect.name().matches(DEFECT_FILTER))
                .collect(Collectors.partitioningBy(defect -> checksFor(defect.mayFail()).stream()
                        .filter(KillMatrixIT::isSelected)
                        .anyMatch(MEASURE_HEAP::contains)));
        // These come first, because memory that the other defects free late can offset a leak.
        run(byHeapUse.getOrDefault(true, List.of()), 1).forEach(this::evaluate);
        run(byHeapUse.getOrDefault(false, List.of()), PROCESSORS).forEach(this::evaluate);
        Set<String> idle = new TreeSet<>(CheckRunner.allChecks());
        idle.removeIf(check -> detectingChecks.contains(check) || !isSelected(check));
        long detected =
                table.stream().filter(line -> line.contains("detected by")).count();
        table.add("%d of %d detected; checks that detected nothing: %s".formatted(detected, table.size(), idle));
        System.out.println(String.join("\n", table));
        Path target = Files.createDirectories(Path.of("target"));
        Files.write(target.resolve("kill-matrix.txt"), table);
        Files.write(target.resolve("kill-matrix-wrong.txt"), problems);
        Files.write(target.resolve("kill-matrix-details.txt"), details);
        assertThat(problems).isEmpty();
        assertThat(detected).as("detected defects").isPositive();
        if (DEFECT_FILTER.isEmpty()) {
            assertThat(idle).isSubsetOf(ONLY_ON_REAL_TIME);
        }
    }

    private List<Defect> defects() {
        List<Defect> defects = new ArrayList<>();
        Saboteurs.all().forEach(s -> defects.add(defect(s, checksFor(s.mayFail()))));
        FaultSaboteurs.ofClients().forEach(s -> defects.add(defect(s, List.of(s.detectedBy()))));
        Mutant.all().stream()
                .forEach(m ->
                        defects.add(new Defect(m.name(), m.message(), m.detectedBy(), m.mayFail(), () -> failures(m))));
        return defects;
    }

    private Defect defect(Saboteur saboteur, Collection<String> checks) {
        return new Defect(saboteur.name(), saboteur.message(), saboteur.detectedBy(), saboteur.mayFail(), () -> {
            CURRENT.set(saboteur);
            return failures(Sabotaged.class, checks);
        });
    }

    private static Collection<String> checksFor(Set<String> mayFail) {
        return CHECK_FILTER.isEmpty() ? mayFail : CheckRunner.allChecks();
    }

    private static boolean isSelected(String check) {
        return CHECK_FILTER.isEmpty() || check.matches(CHECK_FILTER);
    }

    private Map<String, String> failures(Class<?> tck, Collection<String> checks) {
        return CheckRunner.failures(
                tck,
                checks.stream().filter(KillMatrixIT::isSelected).toList(),
                reports.resolve(Thread.currentThread().getName()),
                Profile.QUICK);
    }

    private Map<String, String> failures(Mutant mutant) throws Exception {
        if (checksFor(mutant.mayFail()).stream().noneMatch(KillMatrixIT::isSelected)) {
            return Map.of();
        }
        Thread thread = Thread.currentThread();
        ClassLoader before = thread.getContextClassLoader();
        try {
            Class<?> loaded = mutant.load(mutant.minimal() ? MinimalReference.class : Reference.class, reports);
            thread.setContextClassLoader(loaded.getClassLoader());
            return failures(loaded, checksFor(mutant.mayFail()));
        } catch (IllegalStateException e) {
            return Map.of("the mutant no longer applies", String.valueOf(e.getMessage()));
        } finally {
            thread.setContextClassLoader(before);
        }
    }

    private static Map<Defect, Map<String, String>> run(List<Defect> defects, int parallelism) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(parallelism);
        try {
            Map<Defect, Future<Map<String, String>>> running = new LinkedHashMap<>();
            defects.forEach(defect -> running.put(defect, threads.submit(defect.run())));
            Map<Defect, Map<String, String>> failures = new LinkedHashMap<>();
            for (Map.Entry<Defect, Future<Map<String, String>>> entry : running.entrySet()) {
                failures.put(entry.getKey(), entry.getValue().get());
            }
            return failures;
        } finally {
            threads.shutdownNow();
        }
    }

    private void evaluate(Defect defect, Map<String, String> failures) {
        String name = defect.name();
        String check = defect.detectedBy();
        Set<Property> violated = EnumSet.noneOf(Property.class);
        failures.values().forEach(message -> violated.addAll(CheckRunner.violated(message)));
        Set<Property> unsafe = UnsafeDefects.violatedBy(name);
        // Once a lock has two holders, the other safety property may fail with it.
        if (unsafe.isEmpty() ? !violated.isEmpty() : CHECK_FILTER.isEmpty() && !violated.containsAll(unsafe)) {
            problems.add("%s: UnsafeDefects expects evidence against %s, but there is evidence against %s"
                    .formatted(name, unsafe, violated));
            failures.forEach((failed, message) -> {
                if (!CheckRunner.violated(message).isEmpty()) {
                    details.add(name + ": " + failed + "\n      " + message);
                }
            });
        }
        if (isSelected(check)) {
            String actual = failures.getOrDefault(check, "");
            boolean detected = CheckRunner.isFinding(actual) && actual.contains(defect.message());
            table.add("%-64s %8s by %s%s%s"
                    .formatted(
                            name,
                            detected ? "detected" : "MISSED",
                            check,
                            failures.size() < 2 ? "" : " and " + (failures.size() - 1) + " more",
                            violated.isEmpty() ? "" : ", with evidence against " + violated));
            if (!detected) {
                problems.add("%s: expected %s to fail with \"%s\", but its message was: %s"
                        .formatted(name, check, defect.message(), actual));
            }
        }
        Set<String> unexpected = new TreeSet<>(failures.keySet());
        unexpected.removeIf(failed -> isExpected(failed, defect.mayFail())
                // Evidence fails whichever check has recorded it.
                || !CheckRunner.violated(failures.getOrDefault(failed, "")).isEmpty());
        if (!unexpected.isEmpty()) {
            problems.add(name + ": unexpected failures " + unexpected);
            unexpected.forEach(failed -> details.add(name + ": " + failed + "\n      " + failures.get(failed)));
        }
        failures.forEach((failed, message) -> {
            if (CheckRunner.isFinding(message)) {
                detectingChecks.add(failed);
            }
        });
    }

    /**
     * The fault checks retest the basic rules, so a defect that shows without faults may fail any of them too. Labels,
     * shared locks, permits, asynchronous calls and elections are built on all other rules, so any defect may fail
     * their checks.
     */
    private static boolean isExpected(String check, Set<String> mayFail) {
        return mayFail.contains(check)
                || check.matches("(E8|[HKAT]\\d)_.*")
                || (isFaultCheck(check) && !mayFail.stream().allMatch(KillMatrixIT::isFaultCheck));
    }

    private static boolean isFaultCheck(String check) {
        return check.matches("(G\\d|W13|N7|X7|X8|X9)_.*");
    }
}
