package dev.holdfast.lock.internal.config;

import java.util.ArrayList;
import java.util.List;

/** Limits the size of a configuration and of the messages about it, so that neither takes long or floods a log. */
public final class Limits {
    /** Leaves room for the address map of a Redis Cluster with a thousand nodes. */
    private static final int MAX_LENGTH = 65_536;

    /** Leaves room for a JDBC URL that sets many properties of its driver. */
    private static final int MAX_OPTIONS = 256;

    private Limits() {}

    /** Returns the limits that a configuration exceeds. No problem quotes the configuration, which may hold secrets. */
    public static List<String> exceeded(long length, int options) {
        List<String> problems = new ArrayList<>();
        if (length > MAX_LENGTH) {
            problems.add("the address and options have " + length + " characters and the limit is " + MAX_LENGTH
                    + "; check that nothing else, such as a file's content, was included");
        }
        if (options > MAX_OPTIONS) {
            problems.add("there are " + options + " options and the limit is " + MAX_OPTIONS
                    + "; remove those that the provider does not use");
        }
        return problems;
    }

    /** Removes the middle of a longer text. The end stays, because an explanation follows the value that it quotes. */
    public static String shorten(String text, int maxLength) {
        if (text.length() <= maxLength) {
            return text;
        }
        int kept = (maxLength - 3) / 2;
        int head = kept - (Character.isLowSurrogate(text.charAt(kept)) ? 1 : 0);
        int tail = text.length() - kept + (Character.isLowSurrogate(text.charAt(text.length() - kept)) ? 1 : 0);
        return text.substring(0, head) + " … " + text.substring(tail);
    }
}
