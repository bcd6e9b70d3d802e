package dev.holdfast.lock.tck.internal.clock;

import java.io.InputStream;
import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.nio.charset.StandardCharsets;
import java.security.ProtectionDomain;
import java.util.Arrays;
import java.util.Collections;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Handle;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;

/**
 * Redirects each use of the wall clock to {@link ClockAgent}, also within the JDK. The rewriter changes the callers,
 * because the clock's methods are native, and the JIT compiler replaces calls of them with its own code.
 */
public final class ClockRewriter implements ClassFileTransformer {
    private static final String AGENT = ClockAgent.class.getName().replace('.', '/');
    private static final String SYSTEM = "java/lang/System";
    private static final String MILLIS = "currentTimeMillis";

    public static void install(Instrumentation instrumentation) throws Exception {
        // The JVM does not transform the classes that a transformer loads, so a trial run loads them beforehand.
        try (InputStream sample = Object.class.getResourceAsStream("/java/time/Clock.class")) {
            rewrite(Objects.requireNonNull(sample).readAllBytes(), false);
        }
        instrumentation.addTransformer(new ClockRewriter(), true);
        instrumentation.retransformClasses(Arrays.stream(instrumentation.getAllLoadedClasses())
                .filter(instrumentation::isModifiableClass)
                .toArray(Class<?>[]::new));
    }

    @Override
    public byte @Nullable [] transform(
            @Nullable ClassLoader loader,
            @Nullable String name,
            @Nullable Class<?> old,
            ProtectionDomain domain,
            byte[] code) {
        String text = new String(code, StandardCharsets.ISO_8859_1);
        // TLS keeps the real time, because a new container's certificate is not yet valid for a clock that is behind.
        boolean realTime = name != null && name.startsWith("sun/security/");
        boolean affected =
                realTime ? text.contains("java/util/Date") : (text.contains(MILLIS) || text.contains("park"));
        return affected && !AGENT.equals(name) ? rewrite(code, realTime) : null;
    }

    private static byte[] rewrite(byte[] code, boolean realTime) {
        ClassReader reader = new ClassReader(code);
        ClassWriter writer = new ClassWriter(reader, ClassWriter.COMPUTE_MAXS);
        ClassVisitor methods = new ClassVisitor(Opcodes.ASM9, writer) {
            @Override
            public MethodVisitor visitMethod(int access, String name, String type, String generic, String[] thrown) {
                return new Calls(super.visitMethod(access, name, type, generic, thrown), realTime);
            }
        };
        reader.accept(methods, 0);
        return writer.toByteArray();
    }

    private static final class Calls extends MethodVisitor {
        private final boolean realTime;

        Calls(MethodVisitor next, boolean realTime) {
            super(Opcodes.ASM9, next);
            this.realTime = realTime;
        }

        @Override
        public void visitMethodInsn(int opcode, String owner, String name, String type, boolean isInterface) {
            if (realTime && owner.equals("java/util/Date") && name.equals("<init>") && type.equals("()V")) {
                callStatic(SYSTEM, MILLIS, "()J");
                super.visitMethodInsn(opcode, owner, name, "(J)V", isInterface);
            } else if (!realTime && owner.equals(SYSTEM) && name.equals(MILLIS)) {
                callStatic(AGENT, name, type);
            } else if (owner.equals("jdk/internal/misc/VM") && name.equals("getNanoTimeAdjustment")) {
                callStatic(owner, name, type);
                callStatic(AGENT, "shiftNanos", "(J)J");
            } else if (owner.equals("jdk/internal/misc/Unsafe") && name.equals("park")) {
                // These instructions turn the operands (absolute, time) into (absolute, time, absolute).
                visitInsn(Opcodes.DUP2_X1);
                visitInsn(Opcodes.POP2);
                visitInsn(Opcodes.DUP_X2);
                callStatic(AGENT, "realDeadline", "(JZ)J");
                super.visitMethodInsn(opcode, owner, name, type, isInterface);
            } else {
                super.visitMethodInsn(opcode, owner, name, type, isInterface);
            }
        }

        /** Redirects {@code System::currentTimeMillis}, whose generated class no transformer sees. */
        @Override
        public void visitInvokeDynamicInsn(String name, String type, Handle bootstrap, Object... arguments) {
            Collections.replaceAll(
                    Arrays.asList(arguments),
                    new Handle(Opcodes.H_INVOKESTATIC, SYSTEM, MILLIS, "()J", false),
                    new Handle(Opcodes.H_INVOKESTATIC, AGENT, MILLIS, "()J", false));
            super.visitInvokeDynamicInsn(name, type, bootstrap, arguments);
        }

        private void callStatic(String owner, String name, String type) {
            super.visitMethodInsn(Opcodes.INVOKESTATIC, owner, name, type, false);
        }
    }
}
