package dev.holdfast.lock;

import dev.holdfast.lock.internal.Names;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * A guarantee that an application requires of its backend. The client checks it when it opens, and again whenever a
 * probe finds that the servers have changed. A backend whose locks are local to one process, such as {@code memory},
 * meets no requirement.
 */
public final class Require {
    /** Parsing stops here, so that a long invalid text is refused quickly. */
    private static final int MAX_PROBLEMS = 20;

    private static final String SYNTAX = "expected correctness, fencing:" + alternatives(Fencing.values())
            + ", fifo, reentrant, shared, or survives:PROPERTY:FAULT with " + alternatives(Property.values()) + " and "
            + alternatives(claimable()) + " (join several faults with +)";

    private final String text;
    private final Function<LockGuarantees, List<String>> unmet;

    private Require(String text, Function<LockGuarantees, List<String>> unmet) {
        this.text = text;
        this.unmet = unmet;
    }

    /** Requires {@link Safety#CORRECTNESS}: durable tokens that increase across every fault that can occur. */
    public static Require correctness() {
        return new Require("correctness", g -> {
            if (g.safety() == Safety.CORRECTNESS) {
                return List.of();
            }
            List<String> reasons = new ArrayList<>();
            if (g.fencing() != Fencing.DURABLE) {
                reasons.add("fencing is " + g.fencing() + ", needed DURABLE");
            }
            Set<Fault> uncovered = EnumSet.allOf(Fault.class);
            uncovered.removeIf(f -> !f.isClaimable() || g.survives(Property.TOKEN_ORDER, f));
            if (!uncovered.isEmpty()) {
                reasons.add("token order does not survive " + uncovered);
            }
            return reasons;
        });
    }

    /** Requires fencing tokens of at least this strength. */
    public static Require fencing(Fencing minimum) {
        return new Require(
                "fencing:" + Option.word(minimum),
                g -> g.fencing().compareTo(minimum) >= 0
                        ? List.of()
                        : List.of("fencing is " + g.fencing() + ", needed " + minimum));
    }

    /**
     * Requires the property to {@linkplain LockGuarantees#survives survive} each of the faults. Progress under {@link
     * Fault#NODE_LOSS} demands a cluster.
     *
     * @throws IllegalArgumentException if no fault is given, or a fault is not {@linkplain Fault#isClaimable claimable}
     */
    public static Require survives(Property property, Fault... faults) {
        if (faults.length == 0) {
            throw new IllegalArgumentException("Specify at least one fault that " + property + " must survive");
        }
        EnumSet<Fault> needed = EnumSet.noneOf(Fault.class);
        Collections.addAll(needed, faults);
        for (Fault fault : needed) {
            if (!fault.isClaimable()) {
                throw new IllegalArgumentException("no provider can claim to survive " + fault);
            }
        }
        String faultWords = needed.stream().map(Option::word).collect(Collectors.joining("+"));
        return new Require("survives:" + Option.word(property) + ":" + faultWords, g -> {
            EnumSet<Fault> uncovered = EnumSet.copyOf(needed);
            uncovered.removeIf(f -> g.survives(property, f));
            boolean byFailover = property != Property.PROGRESS
                    && !g.impossible().contains(Fault.FAILOVER)
                    && uncovered.stream()
                            .anyMatch(f -> f.isNodeFault() && g.impossible().contains(f));
            String reason = byFailover ? ", because a failover can follow the loss of the server" : "";
            return uncovered.isEmpty() ? List.of() : List.of(property + " does not survive " + uncovered + reason);
        });
    }

    /** Requires {@link Reentrancy#PER_OWNER}. */
    public static Require reentrant() {
        return new Require(
                "reentrant",
                g -> g.reentrancy() == Reentrancy.PER_OWNER ? List.of() : List.of("reentrancy is " + g.reentrancy()));
    }

    /** Requires {@linkplain LockGuarantees#sharedLocks() shared locks}. */
    public static Require shared() {
        return new Require("shared", g -> g.sharedLocks() ? List.of() : List.of("shared locks are not offered"));
    }

    /** Requires {@link Fairness#FIFO}. */
    public static Require fifo() {
        return new Require(
                "fifo", g -> g.fairness() == Fairness.FIFO ? List.of() : List.of("fairness is " + g.fairness()));
    }

    /**
     * Parses a comma-separated list of requirements in the format of {@link #toString()}, such as {@code
     * correctness,survives:exclusion:node-loss+failover}. Ignores case and surrounding whitespace. A blank string
     * requires nothing.
     *
     * @throws LockConfigurationException if any entry is invalid; it lists each such entry with the valid values
     */
    public static List<Require> parse(String text) {
        List<Require> requires = new ArrayList<>();
        List<String> problems = new ArrayList<>();
        for (String word : text.isBlank() ? new String[0] : text.split(",", -1)) {
            try {
                requires.add(parseEntry(word.strip()));
            } catch (IllegalArgumentException e) {
                problems.add(Names.quoted(word.strip()) + ": " + e.getMessage());
            }
            if (problems.size() == MAX_PROBLEMS) {
                break;
            }
        }
        if (!problems.isEmpty()) {
            throw new LockConfigurationException("Invalid lock requirements", problems);
        }
        return List.copyOf(requires);
    }

    /** Like {@link #parse}, but throws {@link IllegalArgumentException}, as an option parser must. */
    static List<Require> option(String text) {
        try {
            return parse(text);
        } catch (LockConfigurationException e) {
            throw new IllegalArgumentException(String.join("; ", e.problems()), e);
        }
    }

    private static Require parseEntry(String word) {
        String[] parts = word.toLowerCase(Locale.ROOT).split(":", -1);
        String form = parts[0] + "/" + parts.length;
        return switch (form) {
            case "correctness/1" -> correctness();
            case "fifo/1" -> fifo();
            case "reentrant/1" -> reentrant();
            case "shared/1" -> shared();
            case "fencing/2" -> fencing(parseConstant(parts[1], Fencing.values()));
            case "survives/3" ->
                survives(
                        parseConstant(parts[1], Property.values()),
                        Arrays.stream(parts[2].split("\\+", -1))
                                .map(fault -> parseConstant(fault, claimable()))
                                .toArray(Fault[]::new));
            default -> throw new IllegalArgumentException(SYNTAX);
        };
    }

    private static <E extends Enum<E>> E parseConstant(String word, E[] values) {
        for (E value : values) {
            if (Option.word(value).equals(word.strip())) {
                return value;
            }
        }
        throw new IllegalArgumentException(Names.quoted(word.strip()) + " is not one of " + alternatives(values));
    }

    private static Fault[] claimable() {
        return Arrays.stream(Fault.values()).filter(Fault::isClaimable).toArray(Fault[]::new);
    }

    private static String alternatives(Enum<?>[] values) {
        return Arrays.stream(values).map(Option::word).collect(Collectors.joining("|"));
    }

    /** Returns the reasons why the guarantees do not meet this requirement, or an empty list if they do. */
    public List<String> unmetBy(LockGuarantees guarantees) {
        List<String> reasons = new ArrayList<>(unmet.apply(guarantees));
        if (guarantees.scope() == Scope.PROCESS) {
            reasons.add("scope is PROCESS, needed SERVER or CLUSTER");
        }
        return reasons;
    }

    /** Returns this requirement in the format that {@link #parse} accepts. */
    @Override
    public String toString() {
        return text;
    }
}
