package dev.holdfast.lock.tck.seeded;

import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.sql.SQLException;
import java.util.List;

/** The variants of {@link SqlCommands}. */
enum SqlVariant implements Variant {
    /** Correct: one statement decides each operation. */
    CONDITIONAL_UPDATES(""),
    /** Correct: an acquire locks the row, reads it, writes it and commits. */
    IN_TRANSACTIONS(""),

    SELECT_THEN_UPDATE("G8_acquireRacesWithExpiry", "of an acquire"),
    TOKEN_READ_BEFORE_UPDATE("G8_acquireRacesWithExpiry", "request 3 of an acquire"),
    TAKEOVER_KEEPS_TOKEN("G8_acquireRacesWithExpiry"),
    RELEASE_DELETES_ROW("F1_tokensRiseAcrossClients"),
    RELEASE_SELECT_THEN_UPDATE("G8_releaseRacesWithExpiry", "of a release"),
    READ_LEAVES_ITS_TRANSACTION_OPEN("G8_releaseRacesWithExpiry", "never expired"),
    RENEW_IGNORES_OWNER("G8_renewalRacesWithExpiry", "request 1 of a renewal"),

    FAILED_COMMIT_IS_ONLY_LOGGED("G1_underConnectionResetAtEachRequest", "of an acquire was hit by", "two holders"),
    LONG_TAKEOVER_AND_COMMIT_IS_ONLY_LOGGED(
            "G1_underConnectionResetAtEachRequest", "of an expired lock was hit by", "two holders"),
    /** Does not claim to survive late requests, which must not excuse the reset. */
    FEW_CLAIMS_AND_COMMIT_IS_ONLY_LOGGED(
            "G1_underConnectionResetAtEachRequest", "of an acquire was hit by", "two holders"),
    FAILED_RENEWAL_IS_ONLY_LOGGED("G1_underConnectionResetAtEachRequest", "of a renewal was hit by", "two holders"),
    TIMEOUT_COUNTS_AS_A_GRANT("G1_underReplyLostAtEachRequest", "request 2 of an acquire of a busy lock lost its"),

    RENEW_RETAKES_FREE_LOCK("N4_expiredLeaseIsNotRenewedAfterAnotherHoldersRelease"),
    RELEASE_WRITES_BACK_ITS_TOKEN("G8_requestArrivesAfterAnotherHoldersRelease"),
    HANDOFF_TAKES_FREE_LOCK("G8_requestArrivesAfterAnotherHoldersRelease"),

    TAKEOVER_ADDS_TO_OLD_EXPIRY("L1_leaseHasItsFullLengthAfterAWaitOrAnotherLease"),
    ROW_KEEPS_FIRST_LEASE("L1_leaseHasItsFullLengthAfterAWaitOrAnotherLease"),
    LEASE_COUNTS_FROM_THE_CALL("L1_leaseHasItsFullLengthAfterAWaitOrAnotherLease"),

    EXPIRY_JUDGED_BY_RIVALS_LEASE("L1_leasesOfEveryMagnitudeAreKept"),
    LEASE_IN_INT_MILLISECONDS("L1_leasesOfEveryMagnitudeAreKept"),
    LEASE_WITHOUT_ITS_DAYS("L1_leasesOfEveryMagnitudeAreKept"),
    LEASE_WITHOUT_ITS_MINUTES("L1_leasesOfEveryMagnitudeAreKept"),
    LEASE_CAPPED("L1_leasesOfEveryMagnitudeAreKept"),
    LEASE_BELOW_A_SECOND_IS_ZERO("L1_leasesOfEveryMagnitudeAreKept"),
    RENEW_IN_INT_MICROSECONDS("L1_leasesOfEveryMagnitudeAreKept"),

    TIME_FROM_WALL_CLOCK("E5_wallClocksThatDifferDoNotMatter"),
    TIME_FROM_MONOTONIC_CLOCK("E1_originOfTheMonotonicClockDoesNotMatter"),
    TIME_IN_SESSION_ZONE("E1_timeZoneLocaleAndCharsetDoNotMatter"),
    NAME_IN_DEFAULT_CHARSET("E1_timeZoneLocaleAndCharsetDoNotMatter"),
    NAME_IN_UPPER_CASE_OF_LOCALE("E1_timeZoneLocaleAndCharsetDoNotMatter"),
    NAME_WITH_DIGITS_OF_LOCALE("E1_timeZoneLocaleAndCharsetDoNotMatter");

    private final String check;
    private final String message;

    SqlVariant(String check, String... fragments) {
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
    public Commands connect(InetSocketAddress server, int timeoutMillis, TimeSource time) throws SQLException {
        return new SqlCommands(this, SqlCommands.connect(server, timeoutMillis), time);
    }
}
