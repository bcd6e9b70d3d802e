package dev.holdfast.spring.internal.name;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Recognizes the template syntaxes of other libraries in a lock name, and rewrites such text as an expression. */
final class Templates {
    /** Matches {id}, {#id}, #{id}, #{#id} and {0} in group 1, and #id and $id in group 2, each with optional properties. */
    private static final Pattern REFERENCE =
            Pattern.compile("#?\\{#?(\\w+(?:\\.\\w+)*)}|[#$]([A-Za-z_]\\w*(?:\\.[A-Za-z_]\\w*)*)");

    /** Matches ${id} and ${order.id} in group 1, and a default in group 2. */
    private static final Pattern PLACEHOLDER = Pattern.compile("\\$\\{(\\w+(?:\\.\\w+)?)(?::([^{}']*))?}");

    /** Matches the place after each character that begins a reference. */
    private static final Pattern INSIDE_REFERENCE = Pattern.compile("(?<=[{#$])(?=\\w)");

    private Templates() {}

    static boolean hasBraces(String text) {
        return REFERENCE.matcher(text).results().anyMatch(reference -> reference.group(1) != null);
    }

    /** Returns the first word of each reference, such as "order" for {order.id}. */
    static Stream<String> variables(String text) {
        return REFERENCE
                .matcher(text)
                .results()
                .map(reference -> path(reference).split("\\.", -1)[0]);
    }

    /** Returns the expression that inserts each reference's argument. */
    static String inserting(String template) {
        List<String> operands = new ArrayList<>();
        Matcher reference = REFERENCE.matcher(template);
        int end = 0;
        while (reference.find()) {
            operands.add(quoted(template.substring(end, reference.start())));
            operands.add("#" + path(reference));
            end = reference.end();
        }
        operands.add(quoted(template.substring(end)));
        operands.removeIf("''"::equals);
        return String.join(" + ", operands);
    }

    /** Returns an expression for the text itself, in which no literal looks like a template. */
    static String keeping(String text) {
        return INSIDE_REFERENCE.splitAsStream(text).map(Templates::quoted).collect(Collectors.joining(" + "));
    }

    /** Returns the placeholders whose keys can also be read as an argument or its property. */
    static Stream<MatchResult> placeholders(String written) {
        return PLACEHOLDER.matcher(written).results();
    }

    /** Returns the expression that reads the same property as a placeholder. */
    static String readingProperty(MatchResult placeholder) {
        return "@environment.getProperty(" + quoted(placeholder.group(1))
                + (placeholder.group(2) == null ? "" : ", " + quoted(placeholder.group(2))) + ")";
    }

    /** Returns the expression with another one in place of a placeholder that stands in one of its literals. */
    static String replacing(String expression, MatchResult placeholder, String operand) {
        return expression
                .replace(placeholder.group(), "' + " + operand + " + '")
                .replaceAll("^'' \\+ | \\+ ''$", "");
    }

    static String quoted(String text) {
        return "'" + text.replace("'", "''") + "'";
    }

    private static String path(MatchResult reference) {
        String path = Objects.requireNonNullElse(reference.group(1), reference.group(2));
        return Character.isDigit(path.charAt(0)) ? "p" + path : path;
    }
}
