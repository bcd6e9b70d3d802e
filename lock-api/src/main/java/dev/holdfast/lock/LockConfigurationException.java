package dev.holdfast.lock;

import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.config.Limits;
import java.util.ArrayList;
import java.util.List;

/**
 * Thrown when a client cannot be opened because options are invalid, no provider or several match, or the backend does
 * not meet the requirements. The message lists as many {@link #problems()} as fit in about 4,000 characters.
 */
public final class LockConfigurationException extends LockException {
    private static final long serialVersionUID = 1L;

    private static final int MAX_SUMMARY_LENGTH = 500;
    private static final int MAX_PROBLEM_LENGTH = 2000;
    private static final int MAX_MESSAGE_LENGTH = 4000;

    private final ArrayList<String> problems;

    /**
     * Creates an exception that lists the problems.
     *
     * @param summary the operation that failed
     * @param problems one entry per problem, with the value and the remedy but without secrets
     */
    public LockConfigurationException(String summary, List<String> problems) {
        super(text(summary, problems), null);
        this.problems = new ArrayList<>(problems);
        this.problems.replaceAll(problem -> printable(problem, MAX_PROBLEM_LENGTH));
    }

    private static String text(String summary, List<String> problems) {
        StringBuilder text = new StringBuilder(printable(summary, MAX_SUMMARY_LENGTH));
        for (int i = 0; i < problems.size(); i++) {
            text.append(i == 0 ? ":" : "").append("\n  - ");
            String problem = printable(problems.get(i), MAX_PROBLEM_LENGTH);
            if (text.length() + problem.length() > MAX_MESSAGE_LENGTH) {
                return text + "and " + (problems.size() - i) + " more";
            }
            text.append(problem);
        }
        return text.toString();
    }

    /** Escapes and shortens text from options, so that it can neither forge log lines nor flood the log. */
    private static String printable(String text, int maxLength) {
        return Limits.shorten(Names.printable(Limits.shorten(text, maxLength)), maxLength);
    }

    /** Returns the problems in the order in which they were found. */
    public List<String> problems() {
        return List.copyOf(problems);
    }
}
