package dev.holdfast.lock.tck.internal.catalog;

import dev.holdfast.lock.Fault;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/** A circumstance under which the verdict states whether a lock is safe. Reports list them in this order. */
public enum Condition {
    NO_FAULT("nothing fails"),
    STALE_UNLOCK("a holder unlocks after its lease has ended"),
    STALE_RENEWAL("a holder renews after its lease has ended"),
    /** Requests and responses have a latency of a fraction of the lease. */
    SLOW_NETWORK("the network is slow"),
    /** A request is late, possibly by more than a lease, but its caller still waits for the response. */
    DELAYED_REQUEST("a request is delayed"),
    /** A request reaches the server after its caller has given up, and may have sent further requests. */
    TIMED_OUT_REQUEST("a request outlives its timeout", Fault.LATE_REQUEST),
    LOST_RESPONSE("a response is lost", Fault.REPLY_LOST),
    CONNECTION_RESET("a connection is reset", Fault.CONNECTION_RESET),
    CLIENT_PARTITION("a client is partitioned", Fault.CLIENT_PARTITION),
    CLIENT_PAUSE("a client is paused", Fault.CLIENT_PAUSE),
    CLIENT_CRASH("a client crashes", Fault.CLIENT_CRASH),
    CLIENT_CLOCK("a client's clock is wrong"),
    CLIENT_SETTINGS("clients differ in time zone, locale or charset"),
    REVOCATION("an administrator revokes a lock"),
    SERVER_PAUSE("a server is paused"),
    ERROR_RESPONSE("a server responds with an error"),
    SERVER_CRASH("a server crashes", Fault.SERVER_RESTART),
    POWER_LOSS("a server loses power", Fault.POWER_LOSS),
    SERVER_CLOCK("a server's clock jumps", Fault.CLOCK_JUMP),
    MEMORY_PRESSURE("a server runs out of memory", Fault.MEMORY_PRESSURE),
    FAILOVER("a replica is promoted", Fault.FAILOVER),
    NODE_LOSS("a minority of the nodes is down", Fault.NODE_LOSS),
    NODE_PARTITION("a minority of the nodes is partitioned", Fault.NODE_PARTITION),
    QUORUM_LOSS("a majority of the nodes is down"),
    DATA_LOSS("a server loses its data", Fault.EMPTY_RESTART, Fault.BACKUP_RESTORE),
    COMBINED_FAULTS("several faults coincide");

    private final String clause;

    @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable.
    private final List<Fault> faults;

    Condition(String clause, Fault... faults) {
        this.clause = clause;
        this.faults = List.of(faults);
    }

    /** Returns the condition to which the fault belongs. */
    public static Condition of(Fault fault) {
        return Arrays.stream(values())
                .filter(condition -> condition.faults.contains(fault))
                .findFirst()
                .orElseThrow();
    }

    /** Returns the words that follow "if" or "unless" in a sentence. */
    public String clause() {
        return clause;
    }

    /** Returns the faults whose cells in the guarantee matrix belong to this condition. */
    public List<Fault> faults() {
        return faults;
    }

    /** Returns the name for readers of a report. */
    public String label() {
        return this == TIMED_OUT_REQUEST ? "timed-out request" : toString().replace('-', ' ');
    }

    /** Returns the value in the JSON report. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
