package dev.holdfast.spring.internal.name;

import dev.holdfast.lock.LockRequest;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.expression.ParseException;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.BeanReference;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.ast.Operator;
import org.springframework.expression.spel.ast.PropertyOrFieldReference;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;

/** Parses and checks one name of an annotation, and refuses a name that does not lock what it appears to. */
public final class NameParser {
    private static final Pattern IS_EXPRESSION = Pattern.compile("[#'(]");
    private static final Pattern STARTS_WITH_BEAN = Pattern.compile("@(\\w+)\\.");
    private static final String KEEPING = "The spelling that keeps today's lock is \"";
    private static final String SAME_FOR_ALL = "has a template as plain text, which is the same for all arguments";

    private final String text;
    private final Method method;
    private final Class<?> targetClass;
    private final BeanFactory beans;
    private final Map<String, Class<?>> parameters = new HashMap<>();

    /** Creates a parser for one name of an annotated method. */
    public NameParser(String text, Method method, Class<?> targetClass, BeanFactory beans) {
        this.text = text;
        this.method = method;
        this.targetClass = targetClass;
        this.beans = beans;
        String[] names = NameExpression.PARAMETERS.getParameterNames(method);
        for (int i = 0; i < method.getParameterCount(); i++) {
            for (String name : List.of("p" + i, "a" + i, names == null || i >= names.length ? "p" + i : names[i])) {
                parameters.put(name, method.getParameterTypes()[i]);
            }
        }
    }

    /**
     * Returns the name.
     *
     * @param written the name before its placeholders were resolved
     * @throws IllegalArgumentException if no call could evaluate the name, or if it does not lock what it appears to
     */
    public NameExpression parse(String written) {
        checkPlaceholders(written);
        if (!IS_EXPRESSION.matcher(text).find()) {
            checkText();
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
        checkReferences(expression.getAST(), expression.getAST());
        return new NameExpression(text, expression, method, beans);
    }

    /** The environment has values for ${path} and ${user.name}, which differ between hosts. */
    private void checkPlaceholders(String written) {
        String expression = IS_EXPRESSION.matcher(text).find() ? written : Templates.quoted(written);
        for (MatchResult placeholder : Templates.placeholders(expression).toList()) {
            String[] path = placeholder.group(1).split("\\.", -1);
            Class<?> type = parameters.get(path[0]);
            boolean inLiteral =
                    StringUtils.countOccurrencesOf(expression.substring(0, placeholder.start()), "'") % 2 == 1;
            if (inLiteral && type != null && (path.length == 1 || hasProperty(type, path[1]))) {
                throw misleading(
                        written,
                        "reads the property " + placeholder.group(1) + ", and not the argument",
                        Templates.replacing(expression, placeholder, "#" + placeholder.group(1)),
                        Templates.replacing(expression, placeholder, Templates.readingProperty(placeholder)));
            }
        }
    }

    private void checkText() {
        LockRequest.of(text);
        Matcher bean = STARTS_WITH_BEAN.matcher(text);
        if (bean.lookingAt() && beans.containsBean(bean.group(1))) {
            throw misleading(
                    text, "is plain text, and does not read the bean", "(" + text + ")", Templates.keeping(text));
        }
        if (Templates.variables(text).anyMatch(parameters::containsKey)) {
            throw misleading(text, SAME_FOR_ALL, Templates.inserting(text), Templates.keeping(text));
        }
        // Braces at the start are probably a hash tag for Redis.
        if (!parameters.isEmpty() && Templates.hasBraces(text.substring(1))) {
            throw new IllegalArgumentException("the name \"" + text + "\" " + SAME_FOR_ALL
                    + ". To insert an argument, write an"
                    + " expression with #p0, and stop the old instances before you deploy that other lock. " + KEEPING
                    + Templates.keeping(text) + "\"");
        }
    }

    /** In '{sku}:' + #sku, the text is a hash tag for Redis. */
    private void checkLiteral(StringLiteral literal, SpelNode root) {
        String value = valueOf(literal);
        if (Templates.variables(value).anyMatch(name -> parameters.containsKey(name) && !uses(root, name))) {
            throw misleading(
                    text,
                    SAME_FOR_ALL,
                    replace(literal, Templates.inserting(value)),
                    replace(literal, Templates.keeping(value)));
        }
    }

    private static boolean uses(SpelNode node, String parameter) {
        return (node instanceof VariableReference && node.toStringAST().matches("#([pa]\\d+|" + parameter + ")"))
                || IntStream.range(0, node.getChildCount()).anyMatch(i -> uses(node.getChild(i), parameter));
    }

    private String replace(SpelNode node, String replacement) {
        String before = text.substring(0, node.getStartPosition());
        String after = text.substring(node.getEndPosition());
        return (before + after).isBlank() ? replacement : before + "(" + replacement + ")" + after;
    }

    private void checkOperands(OpPlus concatenation) {
        for (int i = 0; i < concatenation.getChildCount(); i++) {
            String operand = concatenation.getChild(i).toStringAST();
            Class<?> type = operand.startsWith("#") ? parameters.get(operand.substring(1)) : null;
            if (type != null && NameExpression.hasElements(type)) {
                throw new IllegalArgumentException("the name \"" + text + "\" " + NameExpression.joins(operand));
            }
        }
    }

    private static IllegalArgumentException misleading(String name, String problem, String meant, String unchanged) {
        return new IllegalArgumentException(
                "the name \"" + name + "\" " + problem + ". Write \"" + meant + "\", and stop the"
                        + " old instances before you deploy that other lock. " + KEEPING + unchanged + "\"");
    }

    /** SpEL accepts order-#id, as the bean's property "order" minus the argument. */
    private void checkRootProperties(SpelNode node) {
        if (node instanceof PropertyOrFieldReference property && !hasProperty(targetClass, property.getName())) {
            String name = property.getName();
            throw invalid("reads " + name + ", which is not a property of the bean"
                    + (parameters.containsKey(name) ? "; for the argument, write #" + name : ""));
        }
        // Other children, such as those of a projection, are not evaluated on the bean.
        int children = node instanceof Operator ? node.getChildCount() : node instanceof CompoundExpression ? 1 : 0;
        for (int i = 0; i < children; i++) {
            checkRootProperties(node.getChild(i));
        }
    }

    private static boolean hasProperty(Class<?> type, String name) {
        String suffix = StringUtils.capitalize(name);
        return ReflectionUtils.findField(type, name) != null
                || Stream.of(name, "get" + suffix, "is" + suffix, "get" + name, "is" + name)
                        .anyMatch(getter -> ReflectionUtils.findMethod(type, getter) != null);
    }

    private void checkReferences(SpelNode node, SpelNode root) {
        if (node instanceof VariableReference) {
            String name = node.toStringAST().substring(1);
            if (!parameters.containsKey(name) && !name.equals("root") && !name.equals("this")) {
                throw new IllegalArgumentException(
                        "#" + name + " is not a parameter; check the spelling, compile with -parameters, or use #p0");
            }
        } else if (node instanceof BeanReference) {
            String name = node.toStringAST().replaceAll("^@|'", "");
            if (!beans.containsBean(name)) {
                throw new IllegalArgumentException(
                        "the application has no bean named " + name + "; check the spelling");
            }
        } else if (node instanceof StringLiteral literal) {
            checkLiteral(literal, root);
        } else if (node instanceof OpPlus concatenation) {
            checkOperands(concatenation);
        }
        for (int i = 0; i < node.getChildCount(); i++) {
            checkReferences(node.getChild(i), root);
        }
    }

    /** Suggests a correction unless the text has quotes and references, and so was written as an expression. */
    private IllegalArgumentException invalid(String problem) {
        boolean writtenAsExpression = text.contains("'") && (text.contains("#") || text.contains("+"));
        return new IllegalArgumentException("the name \"" + text + "\" " + problem
                + (writtenAsExpression ? "" : "; write \"" + Templates.inserting(text) + "\""));
    }

    private static String valueOf(StringLiteral literal) {
        return String.valueOf(literal.getLiteralValue().getValue());
    }
}
