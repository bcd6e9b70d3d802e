package dev.holdfast.spring.internal.name;

import dev.holdfast.lock.LockRequest;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.expression.ParseException;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.BeanReference;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.Operator;
import org.springframework.expression.spel.ast.PropertyOrFieldReference;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;

/** Parses and checks one name of an annotation, and suggests the expression for a name in a template syntax. */
public final class NameParser {
    private static final Pattern IS_EXPRESSION = Pattern.compile("[#'(]");
    private static final Pattern STARTS_WITH_BEAN = Pattern.compile("@(\\w+)\\.");
    /** Matches {id}, {#id}, #{id}, #{#id} and {0} in group 1, and #id in group 2, each with optional properties. */
    private static final Pattern REFERENCE =
            Pattern.compile("#?\\{#?(\\w+(?:\\.\\w+)*)}|#([A-Za-z_]\\w*(?:\\.[A-Za-z_]\\w*)*)");

    private final String text;
    private final Method method;
    private final Class<?> targetClass;
    private final BeanFactory beans;
    private final Set<String> parameters = new HashSet<>();

    /** Creates a parser for one name of an annotated method. */
    public NameParser(String text, Method method, Class<?> targetClass, BeanFactory beans) {
        this.text = text;
        this.method = method;
        this.targetClass = targetClass;
        this.beans = beans;
        String[] names = NameExpression.PARAMETERS.getParameterNames(method);
        for (int i = 0; i < method.getParameterCount(); i++) {
            parameters.addAll(List.of("p" + i, "a" + i, names == null || i >= names.length ? "p" + i : names[i]));
        }
    }

    /**
     * Returns the name, and reports the parts that are valid but probably not meant as text.
     *
     * @throws IllegalArgumentException if no call could evaluate the name
     */
    public NameExpression parse(Consumer<String> warnings) {
        if (!IS_EXPRESSION.matcher(text).find()) {
            checkText(warnings);
            return new NameExpression(text, null, method, beans);
        }
        SpelExpression expression;
        try {
            expression = new SpelExpressionParser().parseRaw(text);
        } catch (ParseException | IllegalStateException e) {
            throw invalid("is not a valid expression (" + e.getMessage() + ")");
        }
        if (expression.getAST() instanceof StringLiteral constant) {
            LockRequest.of(valueOf(constant));
        }
        checkRootProperties(expression.getAST());
        checkReferences(expression.getAST(), warnings);
        return new NameExpression(text, expression, method, beans);
    }

    private void checkText(Consumer<String> warnings) {
        LockRequest.of(text);
        Matcher bean = STARTS_WITH_BEAN.matcher(text);
        if (bean.lookingAt() && beans.containsBean(bean.group(1))) {
            warnings.accept("the name \"" + text + "\" is plain text; to read the bean, write \"(" + text + ")\"");
        } else if (!parameters.isEmpty() && REFERENCE.matcher(text).find()) {
            warnings.accept(plainText(text));
        }
    }

    private static String plainText(String literal) {
        return "\"" + literal
                + "\" in the name is plain text, the same for all arguments; to insert an argument, write \""
                + asExpression(literal) + "\"";
    }

    /** SpEL accepts order-#id, as the bean's property "order" minus the argument. */
    private void checkRootProperties(SpelNode node) {
        if (node instanceof PropertyOrFieldReference property && !hasProperty(property.getName())) {
            String name = property.getName();
            throw invalid("reads " + name + ", which is not a property of the bean"
                    + (parameters.contains(name) ? "; for the argument, write #" + name : ""));
        }
        // Other children, such as those of a projection, are not evaluated on the bean.
        int children = node instanceof Operator ? node.getChildCount() : node instanceof CompoundExpression ? 1 : 0;
        for (int i = 0; i < children; i++) {
            checkRootProperties(node.getChild(i));
        }
    }

    private boolean hasProperty(String name) {
        String suffix = StringUtils.capitalize(name);
        return ReflectionUtils.findField(targetClass, name) != null
                || Stream.of(name, "get" + suffix, "is" + suffix, "get" + name, "is" + name)
                        .anyMatch(getter -> ReflectionUtils.findMethod(targetClass, getter) != null);
    }

    private void checkReferences(SpelNode node, Consumer<String> warnings) {
        if (node instanceof VariableReference) {
            String name = node.toStringAST().substring(1);
            if (!parameters.contains(name) && !name.equals("root") && !name.equals("this")) {
                throw new IllegalArgumentException(
                        "#" + name + " is not a parameter; check the spelling, compile with -parameters, or use #p0");
            }
        } else if (node instanceof BeanReference) {
            String name = node.toStringAST().replaceAll("^@|'", "");
            if (!beans.containsBean(name)) {
                throw new IllegalArgumentException(
                        "the application has no bean named " + name + "; check the spelling");
            }
        } else if (node instanceof StringLiteral literal
                && REFERENCE.matcher(valueOf(literal)).results().anyMatch(this::namesParameter)) {
            warnings.accept(plainText(valueOf(literal)));
        }
        for (int i = 0; i < node.getChildCount(); i++) {
            checkReferences(node.getChild(i), warnings);
        }
    }

    private boolean namesParameter(MatchResult reference) {
        return parameters.contains(path(reference).split("\\.", -1)[0]);
    }

    /** Suggests a correction unless the text has quotes and references, and so was written as an expression. */
    private IllegalArgumentException invalid(String problem) {
        boolean writtenAsExpression = text.contains("'") && (text.contains("#") || text.contains("+"));
        return new IllegalArgumentException("the name \"" + text + "\" " + problem
                + (writtenAsExpression ? "" : "; write \"" + asExpression(text) + "\""));
    }

    private static String asExpression(String template) {
        List<String> operands = new ArrayList<>();
        Matcher reference = REFERENCE.matcher(template);
        int end = 0;
        while (reference.find()) {
            addQuoted(operands, template.substring(end, reference.start()));
            operands.add("#" + path(reference));
            end = reference.end();
        }
        addQuoted(operands, template.substring(end));
        return String.join(" + ", operands);
    }

    private static void addQuoted(List<String> operands, String literal) {
        if (!literal.isEmpty()) {
            operands.add("'" + literal.replace("'", "''") + "'");
        }
    }

    private static String path(MatchResult reference) {
        String path = Objects.requireNonNullElse(reference.group(1), reference.group(2));
        return Character.isDigit(path.charAt(0)) ? "p" + path : path;
    }

    private static String valueOf(StringLiteral literal) {
        return String.valueOf(literal.getLiteralValue().getValue());
    }
}
