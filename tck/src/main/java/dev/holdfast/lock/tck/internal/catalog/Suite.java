package dev.holdfast.lock.tck.internal.catalog;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The checks that a complete run consists of.
 *
 * @param name the name of the profile in the report
 * @param rounds the profile that sets the number of rounds
 */
public record Suite(String name, Profile rounds, List<Check> checks) {
    /** The value of {@link Profile#PROPERTY} that selects only the safety checks. */
    public static final String SAFETY = "safety";

    /** The value of {@link Profile#PROPERTY} that selects the backend checks, with generous liveness limits. */
    public static final String GATE = "gate";

    /** The value of {@link Profile#PROPERTY} that selects a few checks of {@link #GATE} for each line of the verdict. */
    public static final String SMOKE = "smoke";

    /** The value of {@link Profile#PROPERTY} that selects the checks of {@link #GATE} that {@link #SMOKE} omits. */
    public static final String REGRESSION = "regression";

    /** The name of the suite that adapters run. */
    public static final String ADAPTER = "adapter";

    /** Outlasts the stalls of a busy machine, but not the default lease, whose expiry would hide a missing release. */
    private static final Duration GATE_ALLOWANCE = Duration.ofSeconds(5);

    /** Returns the time that is added to each liveness limit. A check waits for it only if it would otherwise fail. */
    public Duration livenessAllowance() {
        return isWithinGate() || name.equals(ADAPTER) ? GATE_ALLOWANCE : Duration.ZERO;
    }

    /** Returns the modes in which the check runs on a backend with shared locks, the exclusive ones first. */
    public List<Modes> modes(Check check) {
        WithReaders marked = check.method().getAnnotation(WithReaders.class);
        List<Modes> modes = new ArrayList<>(List.of(Modes.EXCLUSIVE));
        if (marked != null) {
            modes.addAll(isWithinGate() ? List.of(marked.gate()) : Modes.WITH_READERS);
        }
        return modes;
    }

    /** Returns why the suite leaves a check out, or empty if it includes the check. .ci/report.awk reads the prefixes. */
    public Optional<String> omission(Check check) {
        if (checks.contains(check)) {
            return Optional.empty();
        }
        if (isSafetyOnly()) {
            return Optional.of("the safety profile has only safety checks");
        }
        if (!check.isEngineCheck() && !check.isSoak()) {
            return Optional.of("TIER: the " + name + " profile leaves this check to the other part of the gate");
        }
        return Optional.of(
                check.isEngineCheck()
                        ? "ENGINE: the gate profile leaves this check to a run on virtual time"
                        : "SOAK: the gate profile leaves this check to the quick and full profiles");
    }

    public boolean isWithinGate() {
        return name.equals(GATE) || name.equals(SMOKE) || name.equals(REGRESSION);
    }

    public boolean isSafetyOnly() {
        return name.equals(SAFETY);
    }
}
