package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.Property;
import java.util.EnumSet;
import java.util.Set;

/** The saboteurs and mutants whose checks must record evidence. The checks of all other defects must record none. */
final class UnsafeDefects {
    private static final Set<String> TWO_HOLDERS = Set.of(
            "drops the days of a renewed lease",
            "counts a lease from the first request of a waiter",
            "expires leases in batches",
            "grants every request",
            "checks and acquires in two steps",
            "hands a lock over in two steps",
            "has a lock table for each client",
            "forgets everything in a restart",
            "treats the client as the owner",
            "hands off a revoked lock locally",
            "hands off locally while partitioned",
            "reports the first owner after a handoff",
            "keeps a released owner ID on the server",
            "expires a lease after half its duration",
            "expires a lease slightly early",
            "counts a grant from its response",
            "counts a renewal from its response",
            "loses a lock after several renewals",
            "treats a timeout as a confirmed renewal",
            "treats an error response as a confirmed renewal",
            "releases without checking the owner",
            "releases by client instead of owner ID",
            "grants when no server responds",
            "does not restart the lease on a retry",
            "abandons without checking the owner",
            "frees the locks of all clients when one is closed",
            "reads the lock and acquires it in two steps",
            "checks the owner and undoes an acquire in two steps",
            "checks the owner and rewrites the lock in two steps",
            "checks the owner and releases in two steps",
            "checks the owner and hands off in two steps",
            "truncates renewals to whole seconds",
            "timestamps a grant between two requests",
            "confirms a late renewal without extending the lock",
            "keeps writing to a dead connection",
            "loses locks after an election",
            "expires leases when the wall clock jumps",
            "wrongly declares clock jumps impossible",
            "drops locks when memory is short",
            "loses locks in a power loss",
            "confirms a grant shortly before it survives SERVER_RESTART",
            "confirms a grant shortly before it survives POWER_LOSS",
            "confirms a grant shortly before it survives FAILOVER",
            "reenters without being requested to",
            "lets any owner reenter",
            "reenters although the provider forbids it",
            "lets a resumed leader expire renewed leases",
            "grants on both sides of a partition",
            "confirms a grant before replicating it",
            "grants from a stale leader after it resumes",
            "grants what is held once a waiter was interrupted and a release was lost",
            "grants every request for a permit",
            "admits a writer beside readers",
            "admits a reader beside a writer",
            "admits a reader beside a writer after a restart",
            "admits a reader beside a partitioned writer",
            "admits a reader beside a writer under random faults",
            "gives a writer a reader's queue position",
            "shortens all readers to the latest lease",
            "frees the lock when its latest reader leaves",
            "releases a reader without checking its owner",
            "loses readers in an election",
            "loses readers when a node is lost",
            "loses readers when the leader is frozen",
            "renews only the latest reader",
            "reuses one owner ID",
            "revokes without checking the owner");

    private static final Set<String> TOKENS_OUT_OF_ORDER = Set.of(
            "retakes a free lock in a renewal, with the old token",
            "restores a revoked lock when it renews",
            "does not detect a revocation",
            "hands off with a token that is not reserved",
            "counts tokens in each client",
            "expires an idle token counter",
            "resets tokens after an election",
            "repeats tokens after a failover",
            "begins a busy name's tokens anew for a client that is opened later",
            "has tokens that are floating-point numbers",
            "has a new token for each renewal",
            "has a separate token series for readers",
            "counts failed attempts into the holder's token");

    private UnsafeDefects() {}

    /** Returns the properties whose verdict must be FAILED for the named defect. */
    static Set<Property> violatedBy(String defect) {
        Set<Property> violated = EnumSet.noneOf(Property.class);
        if (TWO_HOLDERS.contains(defect)) {
            violated.add(Property.EXCLUSION);
        }
        if (TOKENS_OUT_OF_ORDER.contains(defect)) {
            violated.add(Property.TOKEN_ORDER);
        }
        return violated;
    }
}
