package dev.holdfast.lock.redlock;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Combines the failures of single nodes into one exception. */
final class RedlockErrors {
    /**
     * The reason why one node did not count.
     *
     * @param blamed whether the message should name the node
     */
    record NodeFailure(String node, BackendException cause, boolean blamed) {}

    private RedlockErrors() {}

    /**
     * Returns REFUSED if the refusals alone prevent a quorum, else UNCLEAR if any request may have run unseen. Refusals
     * that end by themselves count as an outage.
     */
    static BackendException noQuorum(Tally tally, List<NodeFailure> failures) {
        Map<String, String> messages = new TreeMap<>();
        BackendException cause = null;
        int refused = 0;
        int permanent = 0;
        int rejected = 0;
        boolean outcomeUnknown = false;
        for (NodeFailure failure : failures) {
            Kind kind = failure.cause().kind();
            permanent += failure.cause().isTransient() ? 0 : 1;
            rejected += failure.cause().isOutage() ? 0 : 1;
            outcomeUnknown |= kind == Kind.UNCLEAR;
            refused += kind == Kind.REFUSED ? 1 : 0;
            if (cause == null || kind == Kind.REFUSED) {
                cause = failure.cause();
            }
            if (failure.blamed()) {
                messages.put(failure.node(), String.valueOf(failure.cause().getMessage()));
            }
        }
        Kind kind = refused > Tally.tolerated(tally.nodes())
                ? Kind.REFUSED
                : outcomeUnknown ? Kind.UNCLEAR : Kind.UNAVAILABLE;
        String message = "No quorum: " + (tally.yes() + tally.no()) + " of " + tally.nodes() + " nodes responded, and "
                + Tally.quorum(tally.nodes()) + " are needed: " + String.join("; ", messages.values());
        if (kind == Kind.REFUSED && permanent <= Tally.tolerated(tally.nodes())) {
            return rejected > Tally.tolerated(tally.nodes())
                    ? BackendException.outdatedLogin(message, cause)
                    : new BackendException(outcomeUnknown ? Kind.UNCLEAR : Kind.UNAVAILABLE, message, cause, messages);
        }
        return new BackendException(kind, message, cause, messages);
    }
}
