package dev.holdfast.spring.internal.name;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.context.expression.BeanFactoryResolver;
import org.springframework.context.expression.MethodBasedEvaluationContext;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.ParameterNameDiscoverer;
import org.springframework.core.convert.TypeDescriptor;
import org.springframework.expression.EvaluationContext;
import org.springframework.expression.EvaluationException;
import org.springframework.expression.TypeConverter;
import org.springframework.expression.spel.ExpressionState;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.support.StandardEvaluationContext;
import org.springframework.expression.spel.support.StandardTypeConverter;
import org.springframework.util.ObjectUtils;

/** Computes lock names from a method's arguments. Only the annotation's text is parsed, never an argument value. */
public final class NameExpression {
    static final ParameterNameDiscoverer PARAMETERS = new DefaultParameterNameDiscoverer();

    private final String text;
    private final @Nullable SpelExpression expression;
    private final Method method;
    private final BeanFactory beans;

    /** Creates a name from an expression, or from the text itself if the expression is null. */
    NameExpression(String text, @Nullable SpelExpression expression, Method method, BeanFactory beans) {
        this.text = text;
        this.expression = expression;
        this.method = method;
        this.beans = beans;
    }

    /** Returns the lock names for one call. */
    public List<String> evaluate(Object target, @Nullable Object[] arguments) {
        if (expression == null) {
            return List.of(text);
        }
        StandardEvaluationContext context = context(target, arguments);
        context.setTypeConverter(refusingJoins());
        Object value = expression.getValue(context);
        Collection<?> values = value instanceof Collection<?> collection
                ? collection
                : ObjectUtils.isArray(value)
                        ? Arrays.asList(ObjectUtils.toObjectArray(value))
                        : Collections.singleton(value);
        List<String> names = new ArrayList<>();
        for (Object name : values) {
            if (name == null) {
                throw nullPart();
            }
            names.add(name.toString());
        }
        // Each check evaluates the expression again, and therefore runs only if the text shows its symptom.
        String all = String.join("\n", names);
        if (all.contains("null") && concatenatesNull(expression.getAST(), context)) {
            throw nullPart();
        }
        if (IdentityText.mayOccurIn(all)) {
            List<@Nullable Object> parts = operands(expression, context(target, arguments));
            parts.addAll(values);
            parts.addAll(Arrays.asList(arguments));
            Optional<Class<?>> type = IdentityText.find(all, parts);
            if (type.isPresent()) {
                throw invalid("contains Object.toString() of a " + type.get().getTypeName()
                        + ", which differs between instances; use an ID of the object, or override toString()");
            }
        }
        return names;
    }

    /** Returns false only if the constant beginnings of the two names show that they always differ. */
    public boolean mayEqual(NameExpression other) {
        return mayBeginWith(other.prefix()) && other.mayBeginWith(prefix());
    }

    private boolean mayBeginWith(String start) {
        boolean constant = expression == null || expression.getAST() instanceof StringLiteral;
        return prefix().startsWith(start) || (!constant && start.startsWith(prefix()));
    }

    private String prefix() {
        if (expression == null) {
            return text;
        }
        SpelNode first = expression.getAST();
        while (first instanceof OpPlus) {
            first = first.getChild(0);
        }
        return first instanceof StringLiteral literal
                ? String.valueOf(literal.getLiteralValue().getValue())
                : "";
    }

    /** Bytes and characters make up one ID. */
    static boolean hasElements(Class<?> type) {
        return Collection.class.isAssignableFrom(type)
                || (type.isArray() && type != byte[].class && type != char[].class);
    }

    /** Returns the problem of a name that turns this operand into text, and its remedy. */
    static String joins(String operand) {
        return "joins a collection or an array into one lock, so calls that share only some elements would run together."
                + " Lock each element with the form \"" + operand
                + ".!['PREFIX' + #this]\", and stop the old instances before you"
                + " deploy those other locks. To keep today's lock, write the operand as"
                + " \"T(org.springframework.core.convert.support.DefaultConversionService).sharedInstance.convert("
                + operand
                + ", T(String))\"";
    }

    private StandardEvaluationContext context(Object target, @Nullable Object[] arguments) {
        StandardEvaluationContext context = new MethodBasedEvaluationContext(target, method, arguments, PARAMETERS);
        context.setBeanResolver(new BeanFactoryResolver(beans));
        return context;
    }

    /** SpEL converts an operand of + to text, and so turns 'product:' + #ids into the single name product:1,2. */
    private TypeConverter refusingJoins() {
        return new StandardTypeConverter() {
            @Override
            public @Nullable Object convertValue(
                    @Nullable Object value, @Nullable TypeDescriptor from, TypeDescriptor to) {
                if (to.getType() == String.class && value != null && hasElements(value.getClass())) {
                    throw invalid(joins("COLLECTION"));
                }
                return super.convertValue(value, from, to);
            }
        };
    }

    private IllegalArgumentException nullPart() {
        return invalid("is null or has a null part; pass a value, or give a default with ?:");
    }

    private IllegalArgumentException invalid(String problem) {
        return new IllegalArgumentException("The lock name " + text + " of " + method.getName() + " " + problem);
    }

    /** SpEL turns a null operand of + into the text "null", which would put unrelated calls under one lock. */
    private static boolean concatenatesNull(SpelNode node, EvaluationContext context) {
        if (node instanceof OpPlus) {
            return IntStream.range(0, node.getChildCount()).anyMatch(i -> concatenatesNull(node.getChild(i), context));
        }
        return node.getValue(new ExpressionState(context)) == null;
    }

    /** Returns the values that the expression turns into text. SpEL offers each of them to the type converter. */
    private static List<@Nullable Object> operands(SpelExpression expression, StandardEvaluationContext context) {
        List<@Nullable Object> operands = new ArrayList<>();
        context.setTypeConverter(new StandardTypeConverter() {
            @Override
            public boolean canConvert(@Nullable TypeDescriptor from, TypeDescriptor to) {
                return to.getType() == String.class || super.canConvert(from, to);
            }

            @Override
            public @Nullable Object convertValue(
                    @Nullable Object value, @Nullable TypeDescriptor from, TypeDescriptor to) {
                operands.add(value);
                return super.canConvert(from, to) ? super.convertValue(value, from, to) : String.valueOf(value);
            }
        });
        try {
            expression.getValue(context);
        } catch (EvaluationException e) {
            // The additional conversions have made a method call ambiguous. The operands before it are still checked.
        }
        return operands;
    }
}
