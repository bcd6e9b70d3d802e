package dev.holdfast.lock.testing.arch;

import com.tngtech.archunit.core.domain.JavaCall;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaCodeUnit;
import com.tngtech.archunit.core.domain.JavaMember;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.thirdparty.org.objectweb.asm.ClassReader;
import com.tngtech.archunit.thirdparty.org.objectweb.asm.ClassVisitor;
import com.tngtech.archunit.thirdparty.org.objectweb.asm.MethodVisitor;
import com.tngtech.archunit.thirdparty.org.objectweb.asm.Opcodes;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds blocking calls inside {@code synchronized} by reading bytecode. It considers a whole synchronized method, or
 * the code between a method's first monitor entry and its last exit.
 */
final class Monitors {
    /** Calls that never block: plain objects, collections, and creating, completing or polling a future. */
    private static final Pattern NON_BLOCKING =
            Pattern.compile("java\\.lang\\.(?!Object\\.wait|Thread\\.(?!currentThread)|Process).*"
                    + "|java\\.util\\.[A-Z].*|java\\.time\\..*"
                    + "|java\\.util\\.function\\..*"
                    + "|java\\.util\\.concurrent\\.(atomic\\..*|Concurrent.*)"
                    + "|java\\.util\\.concurrent\\.CompletableFuture\\.(<init>|complete|completeExceptionally|getNow|isDone)"
                    + "|dev\\.holdfast\\.lock\\.spi\\.TimeSource\\.nanoTime");

    private Monitors() {}

    /** Describes the calls inside a monitor that may block, directly or through the project's own code. */
    static List<String> blockingCalls(JavaClass type) {
        List<String> found = new ArrayList<>();
        Set<String> inside = callsInside(type);
        if (!inside.isEmpty()) {
            for (JavaCodeUnit unit : type.getCodeUnits()) {
                for (JavaCall<?> call : unit.getCallsFromSelf()) {
                    if (inside.contains(unit.getName() + unit.getDescriptor() + " " + name(call))) {
                        String blocking = blocking(call, project(type), new HashSet<>());
                        if (blocking != null) {
                            found.add(unit.getFullName() + " calls " + blocking + " inside synchronized");
                        }
                    }
                }
            }
        }
        return found;
    }

    private static String name(JavaCall<?> call) {
        return call.getTargetOwner().getName() + "." + call.getTarget().getName();
    }

    /** Returns the project's package prefix, such as {@code com.acme.}. */
    private static String project(JavaClass type) {
        return type.getPackageName().replaceFirst("^(\\w+\\.\\w+).*", "$1") + ".";
    }

    /** Returns the call chain that leads to a blocking call, or null if there is none. */
    private static @Nullable String blocking(JavaCall<?> call, String project, Set<JavaMember> visited) {
        String name = name(call);
        if (NON_BLOCKING.matcher(name).matches()) {
            return null;
        }
        JavaMember member = call.getTarget().resolveMember().orElse(null);
        if (!(member instanceof JavaCodeUnit unit)
                || !unit.getOwner().getName().startsWith(project)
                || unit.getModifiers().contains(JavaModifier.ABSTRACT)) {
            return name;
        }
        if (visited.add(unit)) {
            for (JavaCall<?> next : unit.getCallsFromSelf()) {
                String blocking = blocking(next, project, visited);
                if (blocking != null) {
                    return name + ", which calls " + blocking;
                }
            }
        }
        return null;
    }

    /** Returns "method(descriptor) owner.name" for each call inside a monitor. */
    private static Set<String> callsInside(JavaClass type) {
        Set<String> calls = new HashSet<>();
        try (InputStream bytes = type.getSource().orElseThrow().getUri().toURL().openStream()) {
            new ClassReader(bytes)
                    .accept(
                            new ClassVisitor(Opcodes.ASM9) {
                                @Override
                                public MethodVisitor visitMethod(
                                        int access,
                                        String name,
                                        String descriptor,
                                        @Nullable String signature,
                                        String @Nullable [] exceptions) {
                                    boolean synchronizedMethod = (access & Opcodes.ACC_SYNCHRONIZED) != 0;
                                    return new MonitorCallCollector(name + descriptor, synchronizedMethod, calls);
                                }
                            },
                            ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return calls;
    }

    private static final class MonitorCallCollector extends MethodVisitor {
        private final String method;
        private final boolean synchronizedMethod;
        private final Set<String> calls;
        /** Calls since the first monitor entry; they count only if an exit follows. */
        private final List<String> pending = new ArrayList<>();

        private boolean entered;

        MonitorCallCollector(String method, boolean synchronizedMethod, Set<String> calls) {
            super(Opcodes.ASM9);
            this.method = method;
            this.synchronizedMethod = synchronizedMethod;
            this.calls = calls;
        }

        @Override
        public void visitInsn(int opcode) {
            if (opcode == Opcodes.MONITORENTER) {
                entered = true;
            } else if (opcode == Opcodes.MONITOREXIT) {
                calls.addAll(pending);
                pending.clear();
            }
        }

        @Override
        public void visitMethodInsn(int opcode, String owner, String name, String descriptor, boolean isInterface) {
            String call = method + " " + owner.replace('/', '.') + "." + name;
            if (synchronizedMethod) {
                calls.add(call);
            } else if (entered) {
                pending.add(call);
            }
        }
    }
}
