package dev.holdfast.spring.internal.method;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.asm.AnnotationVisitor;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;

/** What the bytecode of one method of a bean's class shows about its calls. */
final class MethodBody extends MethodVisitor {
    /**
     * A call of a method.
     *
     * @param signature the method's name and descriptor
     * @param direct whether the call names the class of the method, as {@code super} does
     */
    record Call(String owner, String signature, boolean direct) {
        boolean mayLock() {
            String method = signature.substring(0, signature.indexOf('('));
            return LOCKING.matcher(owner.substring(owner.lastIndexOf('/') + 1) + "." + method)
                    .matches();
        }
    }

    /** Matches the class and method of a call that may take a lock, such as Lock.lock or a helper's withLock. */
    private static final Pattern LOCKING = Pattern.compile("(?!CurrentLock\\.).*(Lock|\\.lock).*");

    private static final Set<String> TIME_LIMITS = Set.of("orTimeout", "completeOnTimeout");

    final String owner;
    final String name;
    final String signature;

    /** The calls on objects of the bean's class. */
    final List<Call> calls = new ArrayList<>();

    /** The calls of methods of other classes. */
    final List<Call> outsideCalls = new ArrayList<>();

    /** Whether the method has a reference of its class that may be another object than {@code this}, such as a proxy. */
    boolean hasOtherInstance;

    boolean isAnnotated;
    boolean returnsTimeLimit;

    private final int access;
    private final Set<String> hierarchy;
    private boolean afterTimeLimit;

    private MethodBody(String owner, int access, String name, String descriptor, Set<String> hierarchy) {
        super(SpringAsmInfo.ASM_VERSION);
        this.owner = owner;
        this.access = access;
        this.name = name;
        this.signature = name + descriptor;
        this.hierarchy = hierarchy;
        obtains(descriptor);
    }

    /** Returns the methods of a class and then those of its superclasses, or none if a class file cannot be read. */
    static List<MethodBody> of(Class<?> type) {
        List<Class<?>> classes = Stream.<Class<?>>iterate(type, each -> each != Object.class, Class::getSuperclass)
                .toList();
        Set<String> hierarchy = classes.stream().map(Type::getInternalName).collect(Collectors.toSet());
        List<MethodBody> bodies = new ArrayList<>();
        for (Class<?> each : classes) {
            String owner = Type.getInternalName(each);
            ClassVisitor visitor = new ClassVisitor(SpringAsmInfo.ASM_VERSION) {
                @Override
                public MethodVisitor visitMethod(
                        int access, String name, String descriptor, String generic, String[] thrown) {
                    MethodBody body = new MethodBody(owner, access, name, descriptor, hierarchy);
                    bodies.add(body);
                    return body;
                }
            };
            try (InputStream bytes = each.getResourceAsStream("/" + owner + ".class")) {
                if (bytes == null) {
                    return List.of(); // A generated class, or a native image.
                }
                new ClassReader(bytes).accept(visitor, ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
            } catch (IOException | RuntimeException unreadable) {
                return List.of();
            }
        }
        return bodies;
    }

    /** Returns whether the method has one of these {@link Opcodes} flags. */
    boolean is(int flags) {
        return (access & flags) != 0;
    }

    private void obtains(String descriptor) {
        hasOtherInstance |= hierarchy.stream().anyMatch(type -> descriptor.contains("L" + type + ";"));
    }

    @Override
    public @Nullable AnnotationVisitor visitAnnotation(String descriptor, boolean atRuntime) {
        isAnnotated |= atRuntime;
        return null;
    }

    @Override
    public void visitInsn(int opcode) {
        returnsTimeLimit |= afterTimeLimit && opcode == Opcodes.ARETURN;
        afterTimeLimit = false;
    }

    @Override
    public void visitVarInsn(int opcode, int variable) {
        afterTimeLimit = false;
    }

    @Override
    public void visitFieldInsn(int opcode, String type, String field, String descriptor) {
        obtains(descriptor);
    }

    @Override
    public void visitTypeInsn(int opcode, String type) {
        obtains(Type.getObjectType(type).getDescriptor());
    }

    @Override
    public void visitMethodInsn(int opcode, String type, String method, String descriptor, boolean onInterface) {
        obtains(Type.getReturnType(descriptor).getDescriptor());
        afterTimeLimit = type.equals("java/util/concurrent/CompletableFuture") && TIME_LIMITS.contains(method);
        boolean direct = opcode == Opcodes.INVOKESPECIAL;
        if (direct ? hierarchy.contains(type) && !method.equals("<init>") : type.equals(owner)) {
            calls.add(new Call(type, method + descriptor, direct));
        } else if (!hierarchy.contains(type)) {
            outsideCalls.add(new Call(type, method + descriptor, direct));
        }
    }

    /**
     * Counts a lambda or a method reference as a call, if it captures an object of the class. JobRunr only reads its
     * lambdas, and calls the bean later.
     */
    @Override
    public void visitInvokeDynamicInsn(String method, String descriptor, Handle factory, Object... arguments) {
        if (descriptor.startsWith("(L" + owner + ";")
                && !descriptor.contains(")Lorg/jobrunr/")
                && arguments.length > 1
                && arguments[1] instanceof Handle target) {
            calls.add(new Call(
                    target.getOwner(),
                    target.getName() + target.getDesc(),
                    target.getTag() == Opcodes.H_INVOKESPECIAL));
        }
    }
}
