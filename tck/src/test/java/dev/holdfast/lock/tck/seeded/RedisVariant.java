package dev.holdfast.lock.tck.seeded;

import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.util.List;

/** The variants of {@link RedisCommands}. */
enum RedisVariant implements Variant {
    /** Correct: each operation is one script. */
    ATOMIC(""),
    /** Correct: operations take several requests, and each write checks the owner. */
    GUARDED_STEPS(""),

    SETNX_THEN_EXPIRE("G8_acquireRacesWithExpiry", "request 2 of an acquire", "never expired"),
    PIPELINED_SETNX_AND_EXPIRE("G8_acquireRacesWithExpiry", "the end of request 1 of an acquire", "never expired"),
    PROVISIONAL_LEASE_THEN_EXPIRE("G8_acquireRacesWithExpiry", "request 2 of an acquire", "never expired"),
    EXISTS_THEN_SET("G8_acquireRacesWithExpiry", "request 2 of an acquire", "two holders"),
    UNCONDITIONAL_TAKEOVER("G8_acquireRacesWithExpiry", "request 2 of an acquire of an expired lock", "two holders"),
    TOKEN_BEFORE_GRANT("G8_acquireRacesWithExpiry", "request 2 of an acquire", "no larger token"),
    TOKEN_AFTER_GRANT("G8_acquireRacesWithRevocation", "request 2 of an acquire", "larger token"),
    TOKEN_READ_AFTER_GRANT("G8_acquireRacesWithRevocation", "request 2 of an acquire", "larger token"),
    TOKEN_AFTER_OWNER_CHECK("G8_acquireRacesWithRevocation", "request 3 of an acquire", "larger token"),
    RETRY_GET_THEN_EXPIRE("G8_recoveryFromALostResponseRacesWithExpiry", "repeated after a lost", "two holders"),
    ABANDON_GET_THEN_DEL("G8_recoveryFromALostResponseRacesWithExpiry", "undone after a lost", "two holders"),

    CONNECTION_OUTLIVES_A_TIMEOUT("G1_underReplyLostAtEachRequest", "request 1 of an acquire got a late response"),

    RENEW_GET_THEN_EXPIRE("G8_renewalRacesWithExpiry", "request 2 of a renewal", "two holders"),
    RENEW_GET_THEN_SET("G8_renewalRacesWithExpiry", "request 2 of a renewal", "was delivered"),
    RENEW_EXPIRE_THEN_GET("G8_renewalRacesWithExpiry", "request 1 of a renewal", "two holders"),
    RENEW_PERSIST_THEN_EXPIRE("G8_renewalRacesWithExpiry", "request 2 of a renewal", "never expired"),
    RENEW_DEL_THEN_SET("G8_renewalRacesWithExpiry", "request 2 of a renewal", "two holders"),
    RENEW_GET_THEN_EXPIRE_IF_LONGER("G8_renewalRacesWithRevocation", "request 2 of a renewal", "must not extend"),

    RELEASE_GET_THEN_DEL("G8_releaseRacesWithExpiry", "request 2 of a release", "two holders"),
    RELEASE_GET_THEN_EXPIRE("G8_releaseRacesWithRevocation", "request 2 of a release", "two holders"),
    RELEASE_GETDEL_THEN_RESTORE("G8_releaseRacesWithExpiry", "request 1 of a release", "two holders"),

    HANDOFF_GET_THEN_SET("G8_handoffRacesWithExpiry", "request 2 of a handoff", "was delivered"),
    HANDOFF_DEL_THEN_SET("G8_handoffRacesWithExpiry", "request 2 of a handoff", "two holders"),
    HANDOFF_SET_THEN_EXPIRE("G8_handoffRacesWithExpiry", "request 2 of a handoff", "never expired"),
    HANDOFF_THEN_TOKEN("G8_handoffRacesWithRevocation", "request 2 of a handoff", "larger token"),

    ACQUIRE_TRUNCATES_TO_SECONDS("L1_leaseWithAFractionOfASecondIsKept", "1900 ms", "after an acquire"),
    ACQUIRE_ROUNDS_TO_SECONDS("L1_leaseWithAFractionOfASecondIsKept", "1437 ms", "after an acquire"),
    RENEW_TRUNCATES_TO_SECONDS("L1_leaseWithAFractionOfASecondIsKept", "1900 ms", "after a renewal"),
    HANDOFF_TRUNCATES_TO_SECONDS("L1_leaseWithAFractionOfASecondIsKept", "1900 ms", "after a handoff"),

    TIMESTAMP_BETWEEN_REQUESTS("P2_distantHoldersLeaseEndsBeforeTheNextGrant", "latency, after an acquire"),
    HANDOFF_TIMESTAMP_AFTER_RESPONSE("P2_distantHoldersLeaseEndsBeforeTheNextGrant", "latency, after a handoff"),
    CHECK_TIMESTAMP_AFTER_RESPONSE("P2_checkAndRenewalAreTimestampedBeforeTheirRequest", "Hold.check takes"),
    RENEW_TIMESTAMP_AFTER_RESPONSE("P2_checkAndRenewalAreTimestampedBeforeTheirRequest", "Hold.renew takes");

    private final String check;
    private final String message;

    RedisVariant(String check, String... fragments) {
        this.check = check;
        this.message = String.join("\n", fragments);
    }

    @Override
    public String check() {
        return check;
    }

    @Override
    public List<String> fragments() {
        return message.lines().toList();
    }

    @Override
    public Commands connect(InetSocketAddress server, int timeoutMillis, TimeSource time) {
        return new RedisCommands(this, RedisCommands.connect(server, timeoutMillis), time::nanoTime);
    }
}
