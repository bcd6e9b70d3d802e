package dev.holdfast.lock.cli.text;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Cuts a message that may quote a misplaced URI where a secret may begin. Nothing marks the end of a secret, because a
 * password that is not percent-encoded can contain any character.
 */
public final class Redaction {
    private static final Pattern SECRET_OPTION =
            Pattern.compile("(?i)(pass|pwd|secret|token|credential|key|properties)[\\w.-]{0,40}=");

    /**
     * Matches the start of a URI's login, the colon of a login without a scheme, or the name of a secret option. Without a
     * scheme, two slashes count only before a login or a query, because a file's path can have them too.
     */
    private static final Pattern BEFORE_SECRET =
            Pattern.compile("(?s)://|//(?=[^/\\s]{0,500}:|.{0,500}[@?])|:(?=\\S{0,500}@)|" + SECRET_OPTION.pattern());

    private Redaction() {}

    /** Returns whether the text has an option such as {@code password=}. */
    public static boolean namesSecret(String text) {
        return SECRET_OPTION.matcher(text).find();
    }

    public static String of(String text) {
        Matcher start = BEFORE_SECRET.matcher(text);
        return start.find() ? text.substring(0, start.end()) + "***" : text;
    }
}
