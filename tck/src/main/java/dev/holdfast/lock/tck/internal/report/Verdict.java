package dev.holdfast.lock.tck.internal.report;

import java.util.Locale;

/** The overall result of a run. */
enum Verdict {
    GOOD("\u2714", "No check failed."),
    /** No check failed, but a claimed guarantee was not tested. */
    UNTESTED("\u25cb", "No check failed, but some claims were not tested."),
    /** No check failed, but some did not run. */
    PART("\u2013", "Partial run; no check failed."),
    BAD("\u2718", "The lock failed the TCK.");

    private final String symbol;
    private final String words;

    Verdict(String symbol, String words) {
        this.symbol = symbol;
        this.words = words;
    }

    /** Derives the verdict; {@code failed} includes aborted checks. */
    static Verdict of(int failed, int passed, int missing, boolean untestedClaims) {
        if (failed > 0) {
            return BAD;
        }
        if (passed == 0 || missing > 0) {
            return PART;
        }
        return untestedClaims ? UNTESTED : GOOD;
    }

    String symbol() {
        return symbol;
    }

    String words() {
        return words;
    }

    /** Returns the CSS class. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
