package dev.holdfast.spring.internal.method;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.asm.Opcodes;
import org.springframework.asm.Type;

/**
 * Refuses a bean that calls one of its annotated methods on {@code this}, and so without the lock.
 *
 * <p>A false alarm would stop a correct application, so doubt counts as correct. A call is on {@code this} only if its
 * method has no other reference of its class. The search begins at the annotated methods, and at those that only other
 * classes can be calling.
 */
final class SelfCalls {
    /** Lombok's versions of these methods call every getter. */
    private static final Set<String> GENERATED = Set.of("toString", "hashCode");

    private final List<MethodBody> bodies;
    private final Map<String, MethodBody> byOwnerAndSignature = new HashMap<>();

    /** The method that a virtual call reaches, by its signature. */
    private final Map<String, MethodBody> overriding = new HashMap<>();

    private final Map<String, LockedMethod> locked = new HashMap<>();

    private SelfCalls(List<MethodBody> bodies, List<LockedMethod> methods) {
        this.bodies = bodies;
        for (MethodBody body : bodies) {
            byOwnerAndSignature.put(body.owner + "." + body.signature, body);
            if (!body.is(Opcodes.ACC_PRIVATE)) {
                overriding.putIfAbsent(body.signature, body);
            }
        }
        methods.forEach(each -> locked.put(each.method().getName() + Type.getMethodDescriptor(each.method()), each));
    }

    /** Also refuses an annotated method that returns a future with a time limit, which the same bytecode shows. */
    static void check(Class<?> type, List<LockedMethod> methods) {
        if (!methods.isEmpty()) {
            new SelfCalls(MethodBody.of(type), methods).check();
        }
    }

    private void check() {
        Set<MethodBody> called = bodies.stream()
                .filter(body -> !body.is(Opcodes.ACC_BRIDGE))
                .flatMap(body -> callees(body).filter(callee -> !callee.equals(body)))
                .collect(Collectors.toSet());
        for (MethodBody body : bodies) {
            LockedMethod holder = lockedMethod(body);
            if (holder != null && body.returnsTimeLimit) {
                throw LockedMethods.refusal(
                        holder.method(),
                        "the time limit of its future would release the lock while the work goes on; move orTimeout or"
                                + " completeOnTimeout to the caller");
            }
            if (holder != null || (isCalledFromOutside(body) && !called.contains(body))) {
                checkCallsOf(body, holder);
            }
        }
    }

    private void checkCallsOf(MethodBody entry, @Nullable LockedMethod holder) {
        Set<MethodBody> reached = new LinkedHashSet<>();
        follow(entry, reached);
        if (reached.stream().anyMatch(body -> body.outsideCalls.stream().anyMatch(MethodBody.Call::mayLock))) {
            return;
        }
        for (MethodBody body : reached) {
            LockedMethod needed = lockedMethod(body);
            if (needed != null && (holder == null || !holder.mayHoldLocksOf(needed))) {
                throw LockedMethods.refusal(
                        needed.method(),
                        entry.name + " calls it on this, which bypasses Spring's proxy and takes no lock. Move the"
                                + " annotated method to another bean, and call it there");
            }
        }
    }

    private void follow(MethodBody body, Set<MethodBody> reached) {
        if (reached.add(body) && callsOnlyThis(body)) {
            callees(body).forEach(callee -> follow(callee, reached));
        }
    }

    /** A class proxy cannot override a final method, so {@code this} is the proxy there. */
    private static boolean callsOnlyThis(MethodBody body) {
        return !body.hasOtherInstance
                && !body.is(Opcodes.ACC_STATIC)
                && (!body.is(Opcodes.ACC_FINAL) || body.is(Opcodes.ACC_PRIVATE));
    }

    /** Spring also calls private methods with an annotation, such as {@code @PostConstruct}. */
    private boolean isCalledFromOutside(MethodBody body) {
        return body.is(Opcodes.ACC_PRIVATE)
                ? body.isAnnotated
                : isOverriding(body) && !body.is(Opcodes.ACC_SYNTHETIC) && !GENERATED.contains(body.name);
    }

    private boolean isOverriding(MethodBody body) {
        return body.equals(overriding.get(body.signature));
    }

    private @Nullable LockedMethod lockedMethod(MethodBody body) {
        return isOverriding(body) ? locked.get(body.signature) : null;
    }

    private Stream<MethodBody> callees(MethodBody body) {
        return body.calls.stream().flatMap(call -> {
            MethodBody named = byOwnerAndSignature.get(call.owner() + "." + call.signature());
            boolean virtual = !call.direct() && (named == null || !named.is(Opcodes.ACC_PRIVATE));
            return Stream.ofNullable(virtual ? overriding.get(call.signature()) : named);
        });
    }
}
