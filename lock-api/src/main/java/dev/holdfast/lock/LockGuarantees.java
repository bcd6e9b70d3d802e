package dev.holdfast.lock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The guarantees of a provider, as a matrix of properties and faults. <em>Declared</em> guarantees hold with the
 * settings listed in {@link #needs()}. <em>Effective</em> guarantees are those that a probe of the live servers
 * confirmed. The TCK tests every claim. Instances are immutable.
 */
public final class LockGuarantees {
    private static final Set<Fault> PROGRESS_FAULTS =
            Collections.unmodifiableSet(EnumSet.of(Fault.SERVER_RESTART, Fault.NODE_LOSS, Fault.NODE_PARTITION));

    private final Scope scope;
    private final Set<Fault> exclusion;
    private final Set<Fault> tokenOrder;
    private final Set<Fault> progress;
    private final Set<Fault> impossible;
    private final Fencing fencing;
    private final HoldModel hold;
    private final Duration orphanBound;
    private final Reentrancy reentrancy;
    private final boolean sharedLocks;
    private final Fairness fairness;
    private final Waiting waiting;
    private final String toleratedNodeLosses;
    private final List<String> needs;

    private LockGuarantees(Builder b) {
        List<String> missing = new ArrayList<>();
        scope = required(b.scope, "scope", missing, Scope.PROCESS);
        exclusion = required(b.exclusion, "exclusion", missing, Set.of());
        tokenOrder = required(b.tokenOrder, "tokenOrder", missing, Set.of());
        progress = required(b.progress, "progress", missing, Set.of());
        impossible = required(b.impossible, "impossible", missing, Set.of());
        fencing = required(b.fencing, "fencing", missing, Fencing.NONE);
        hold = required(b.hold, "hold", missing, HoldModel.LEASE);
        orphanBound = required(b.orphanBound, "orphanBound", missing, Duration.ZERO);
        reentrancy = required(b.reentrancy, "reentrancy", missing, Reentrancy.NONE);
        sharedLocks = b.sharedLocks;
        fairness = required(b.fairness, "fairness", missing, Fairness.NONE);
        waiting = required(b.waiting, "waiting", missing, Waiting.POLLED);
        toleratedNodeLosses = required(b.toleratedNodeLosses, "toleratedNodeLosses", missing, "");
        needs = required(b.needs, "needs", missing, List.of());
        if (!missing.isEmpty()) {
            throw new IllegalStateException("Guarantee dimensions are not set: " + String.join(", ", missing));
        }
        List<String> problems = new ArrayList<>();
        for (Property property : Property.values()) {
            for (Fault fault : faults(property)) {
                if (!fault.isClaimable()) {
                    problems.add(property + " under " + fault + ": no provider can claim this fault");
                } else if (impossible.contains(fault)) {
                    problems.add(property + " under " + fault + ": the fault is listed as impossible here");
                } else if (property == Property.PROGRESS && !PROGRESS_FAULTS.contains(fault)) {
                    problems.add("PROGRESS can be claimed for " + PROGRESS_FAULTS + " only, not for " + fault);
                }
            }
        }
        if (!Collections.disjoint(impossible, EnumSet.of(Fault.EMPTY_RESTART, Fault.BACKUP_RESTORE))) {
            problems.add("EMPTY_RESTART and BACKUP_RESTORE are possible everywhere");
        }
        if (fencing.compareTo(Fencing.ORDERED) < 0 && !tokenOrder.isEmpty()) {
            problems.add("tokenOrder needs fencing ORDERED or DURABLE, but fencing is " + fencing);
        }
        if (fencing == Fencing.DURABLE && tokenOrder.isEmpty()) {
            problems.add("fencing DURABLE needs at least one fault in tokenOrder");
        }
        if (orphanBound.isNegative() || orphanBound.isZero()) {
            problems.add("orphanBound is " + orphanBound + "; it must be positive");
        }
        if (!problems.isEmpty()) {
            throw new IllegalStateException("Guarantees are inconsistent: " + String.join("; ", problems));
        }
    }

    private static <T> T required(@Nullable T value, String name, List<String> missing, T placeholder) {
        if (value == null) {
            missing.add(name);
            return placeholder;
        }
        return value;
    }

    /**
     * For providers only: returns a builder with no dimension set. {@link Builder#build()} requires all except
     * {@code sharedLocks}.
     */
    public static Builder builder() {
        return new Builder();
    }

    /** For providers only: returns a builder initialised with these guarantees. */
    public Builder toBuilder() {
        Builder b = new Builder();
        b.scope = scope;
        b.exclusion = exclusion;
        b.tokenOrder = tokenOrder;
        b.progress = progress;
        b.impossible = impossible;
        b.fencing = fencing;
        b.hold = hold;
        b.orphanBound = orphanBound;
        b.reentrancy = reentrancy;
        b.sharedLocks = sharedLocks;
        b.fairness = fairness;
        b.waiting = waiting;
        b.toleratedNodeLosses = toleratedNodeLosses;
        b.needs = needs;
        return b;
    }

    /**
     * Returns {@link Safety#CORRECTNESS} only if tokens are durable and keep increasing across every fault that can
     * occur on this backend. Correctness also needs a resource that checks the token (see {@link FencedResource}),
     * because a lease cannot stop a paused holder from acting late.
     */
    public Safety safety() {
        Set<Fault> uncovered = EnumSet.noneOf(Fault.class);
        for (Fault fault : Fault.values()) {
            if (fault.isClaimable() && !tokenOrder.contains(fault) && !impossible.contains(fault)) {
                uncovered.add(fault);
            }
        }
        return fencing == Fencing.DURABLE && uncovered.isEmpty() ? Safety.CORRECTNESS : Safety.EFFICIENCY;
    }

    /** Returns whether any provider may claim the property under the fault. */
    static boolean canBeClaimed(Property property, Fault fault) {
        return fault.isClaimable() && (property != Property.PROGRESS || PROGRESS_FAULTS.contains(fault));
    }

    /**
     * Returns whether the property holds under the fault.
     *
     * <p>Progress must be claimed, and under a node fault it needs a {@linkplain #toleratedNodeLosses() tolerated loss}.
     * A single server therefore never keeps progress when it is lost.
     *
     * <p>Exclusion, and the order of tokens if there are any, also survive a fault that {@linkplain #impossible() cannot
     * occur}. A lost server grants nothing, so it keeps both, unless a replica can take over and break them.
     */
    public boolean survives(Property property, Fault fault) {
        boolean claimed = faults(property).contains(fault);
        if (property == Property.PROGRESS) {
            if (fault == Fault.FAILOVER && impossible.contains(fault)) {
                // A cluster replaces its leader without a failover.
                return survives(property, Fault.NODE_LOSS);
            }
            return claimed && (!fault.isNodeFault() || toleratedNodeLosses.matches("(?i)a minority.*|[1-9].*"));
        }
        if (claimed || !impossible.contains(fault)) {
            return claimed;
        }
        boolean offered = property == Property.EXCLUSION || fencing.compareTo(Fencing.ORDERED) >= 0;
        return offered && (!fault.isNodeFault() || survives(property, Fault.FAILOVER));
    }

    /** Returns the faults under which the property is claimed. */
    public Set<Fault> faults(Property property) {
        return switch (property) {
            case EXCLUSION -> exclusion;
            case TOKEN_ORDER -> tokenOrder;
            case PROGRESS -> progress;
        };
    }

    /** Returns the set of callers that a lock excludes. */
    public Scope scope() {
        return scope;
    }

    /** Returns the faults under which no conflicting owner gets a lock while a lease on it is valid. */
    public Set<Fault> exclusion() {
        return exclusion;
    }

    /** Returns the faults across which tokens keep increasing. */
    public Set<Fault> tokenOrder() {
        return tokenOrder;
    }

    /** Returns the faults under which locks can be acquired and released again. */
    public Set<Fault> progress() {
        return progress;
    }

    /** Returns the faults that the topology rules out, or in effective guarantees also those that a probe ruled out. */
    public Set<Fault> impossible() {
        return impossible;
    }

    /** Returns the strength of the fencing tokens. */
    public Fencing fencing() {
        return fencing;
    }

    /** Returns the mechanism that frees the lock of a crashed holder. */
    public HoldModel hold() {
        return hold;
    }

    /** Returns the longest time that a crashed holder can block others, with the default lease and current settings. */
    public Duration orphanBound() {
        return orphanBound;
    }

    /** Returns whether locks can be reentrant. */
    public Reentrancy reentrancy() {
        return reentrancy;
    }

    /**
     * Returns whether locks can be {@linkplain LockRequest#shared() shared}. The claims for exclusion and token order
     * then also apply between readers and writers.
     */
    public boolean sharedLocks() {
        return sharedLocks;
    }

    /** Returns the order in which clients get a contended lock. */
    public Fairness fairness() {
        return fairness;
    }

    /** Returns how waiters learn of a release. */
    public Waiting waiting() {
        return waiting;
    }

    /**
     * Returns how many nodes may fail, as text: "none", "a minority", or in effective guarantees a count such as "1 of
     * 3". Any other text counts as none.
     */
    public String toleratedNodeLosses() {
        return toleratedNodeLosses;
    }

    /** Returns the settings that declared guarantees depend on. The list is empty in effective guarantees. */
    public List<String> needs() {
        return needs;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof LockGuarantees g && asList().equals(g.asList());
    }

    @Override
    public int hashCode() {
        return asList().hashCode();
    }

    private List<Object> asList() {
        return List.of(
                scope,
                exclusion,
                tokenOrder,
                progress,
                impossible,
                fencing,
                hold,
                orphanBound,
                reentrancy,
                sharedLocks,
                fairness,
                waiting,
                toleratedNodeLosses,
                needs);
    }

    @Override
    public String toString() {
        return ("LockGuarantees[%s, scope %s, fencing %s, hold %s up to %s, reentrancy %s, shared locks %s, fairness %s, waiting %s,"
                        + " tolerated node losses %s, exclusion %s, token order %s, progress %s, impossible %s, needs %s]")
                .formatted(
                        safety(),
                        scope,
                        fencing,
                        hold,
                        orphanBound,
                        reentrancy,
                        sharedLocks,
                        fairness,
                        waiting,
                        toleratedNodeLosses,
                        exclusion,
                        tokenOrder,
                        progress,
                        impossible,
                        needs);
    }

    /** For providers only: builds {@link LockGuarantees}. This class is not thread-safe. */
    public static final class Builder {
        private @Nullable Scope scope;
        private @Nullable Set<Fault> exclusion;
        private @Nullable Set<Fault> tokenOrder;
        private @Nullable Set<Fault> progress;
        private @Nullable Set<Fault> impossible;
        private @Nullable Fencing fencing;
        private @Nullable HoldModel hold;
        private @Nullable Duration orphanBound;
        private @Nullable Reentrancy reentrancy;
        private boolean sharedLocks;
        private @Nullable Fairness fairness;
        private @Nullable Waiting waiting;
        private @Nullable String toleratedNodeLosses;
        private @Nullable List<String> needs;

        private Builder() {}

        /** See {@link LockGuarantees#scope()}. */
        public Builder scope(Scope scope) {
            this.scope = Objects.requireNonNull(scope, "scope");
            return this;
        }

        /** See {@link LockGuarantees#exclusion()}. */
        public Builder exclusion(Fault... faults) {
            this.exclusion = set(faults);
            return this;
        }

        /** See {@link LockGuarantees#tokenOrder()}. */
        public Builder tokenOrder(Fault... faults) {
            this.tokenOrder = set(faults);
            return this;
        }

        /** See {@link LockGuarantees#progress()}. */
        public Builder progress(Fault... faults) {
            this.progress = set(faults);
            return this;
        }

        /** See {@link LockGuarantees#impossible()}. */
        public Builder impossible(Fault... faults) {
            this.impossible = set(faults);
            return this;
        }

        /** See {@link LockGuarantees#fencing()}. */
        public Builder fencing(Fencing fencing) {
            this.fencing = Objects.requireNonNull(fencing, "fencing");
            return this;
        }

        /** See {@link LockGuarantees#hold()}. */
        public Builder hold(HoldModel hold) {
            this.hold = Objects.requireNonNull(hold, "hold");
            return this;
        }

        /** See {@link LockGuarantees#orphanBound()}. */
        public Builder orphanBound(Duration orphanBound) {
            this.orphanBound = Objects.requireNonNull(orphanBound, "orphanBound");
            return this;
        }

        /** See {@link LockGuarantees#reentrancy()}. */
        public Builder reentrancy(Reentrancy reentrancy) {
            this.reentrancy = Objects.requireNonNull(reentrancy, "reentrancy");
            return this;
        }

        /** See {@link LockGuarantees#sharedLocks()}. The default is false. */
        public Builder sharedLocks(boolean sharedLocks) {
            this.sharedLocks = sharedLocks;
            return this;
        }

        /** See {@link LockGuarantees#fairness()}. */
        public Builder fairness(Fairness fairness) {
            this.fairness = Objects.requireNonNull(fairness, "fairness");
            return this;
        }

        /** See {@link LockGuarantees#waiting()}. */
        public Builder waiting(Waiting waiting) {
            this.waiting = Objects.requireNonNull(waiting, "waiting");
            return this;
        }

        /** See {@link LockGuarantees#toleratedNodeLosses()}. */
        public Builder toleratedNodeLosses(String toleratedNodeLosses) {
            this.toleratedNodeLosses = Objects.requireNonNull(toleratedNodeLosses, "toleratedNodeLosses");
            return this;
        }

        /** See {@link LockGuarantees#needs()}. */
        public Builder needs(String... needs) {
            this.needs = List.of(needs);
            return this;
        }

        /** Withdraws the claim that the property holds under these faults, typically after a probe. */
        public Builder without(Property property, Fault... faults) {
            Supplier<IllegalStateException> notSet = () -> new IllegalStateException(
                    property.name().toLowerCase(Locale.ROOT) + " must be set before faults are removed from it");
            switch (property) {
                case EXCLUSION -> exclusion = minus(exclusion, faults, notSet);
                case TOKEN_ORDER -> tokenOrder = minus(tokenOrder, faults, notSet);
                case PROGRESS -> progress = minus(progress, faults, notSet);
            }
            return this;
        }

        /**
         * Builds the guarantees.
         *
         * @throws IllegalStateException if a dimension is not set or the values contradict each other; the message
         *     lists the problems
         */
        public LockGuarantees build() {
            return new LockGuarantees(this);
        }

        private static Set<Fault> set(Fault... faults) {
            EnumSet<Fault> set = EnumSet.noneOf(Fault.class);
            Collections.addAll(set, faults);
            return Collections.unmodifiableSet(set);
        }

        private static Set<Fault> minus(
                @Nullable Set<Fault> from, Fault[] faults, Supplier<IllegalStateException> notSet) {
            if (from == null) {
                throw notSet.get();
            }
            EnumSet<Fault> set = EnumSet.noneOf(Fault.class);
            set.addAll(from);
            set.removeAll(Arrays.asList(faults));
            return Collections.unmodifiableSet(set);
        }
    }
}
