package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.catalog.Suite;
import dev.holdfast.lock.tck.internal.checks.NemesisChecks;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Builds the POSIX shell command that repeats one check in the way in which the current run was started.
 *
 * <p>Reports are shared, and arguments can contain secrets that no pattern recognizes. Such arguments go into a Java
 * argument file in the temporary directory, which only its owner can read, and the command names that file.
 */
public final class RepeatCommand {
    /** The system property, or JUnit configuration parameter, that selects the checks of a partial run. */
    public static final String ONLY_PROPERTY = "holdfast.tck.only";

    /** The subdirectory of the report directory in which a repetition leaves the original report intact. */
    public static final String DIRECTORY = "partial";

    private static final String SETTINGS = "holdfast\\.(image\\..*|tck\\.(strict|modes)|nemesis|load)";

    /** Builds the command from the options that select the check. Called only after a failure. */
    private final Function<Selection, List<String>> command;

    private record Selection(String check, OptionalLong seed) {
        /** Returns the prefixed values, or pairs of prefix and value if the prefix ends with a space. */
        List<String> options(String only, String seedOption) {
            String text = only + check + (seed.isPresent() ? " " + seedOption + seed.getAsLong() : "");
            return List.of(text.split(" "));
        }

        List<String> properties() {
            return options("-D" + ONLY_PROPERTY + "=", "-D" + NemesisChecks.SEED_PROPERTY + "=");
        }
    }

    private RepeatCommand(Function<Selection, List<String>> command) {
        this.command = command;
    }

    /** Returns the command for a check; {@code seed} is that of its random schedule, if it has one. */
    String of(Check check, OptionalLong seed) {
        try {
            return command.apply(new Selection(check.name(), seed)).stream()
                    .map(RepeatCommand::quote)
                    .collect(Collectors.joining(" "));
        } catch (UncheckedIOException e) {
            return "(no command, because its argument file cannot be written: " + e.getMessage() + ")";
        }
    }

    /** Repeats a check of a subclass of {@code LockProviderTck}. */
    public static RepeatCommand ofTestClass(String testClass, Suite suite) {
        return ofTest(testClass, "", List.of("-D" + Profile.PROPERTY + "=" + suite.name()));
    }

    /** Repeats a check through the test method or program that is running on the current thread. */
    public static RepeatCommand ofCaller() {
        List<StackWalker.StackFrame> frames = StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
                .walk(Stream::toList);
        for (StackWalker.StackFrame frame : frames) {
            if (isTest(frame)) {
                return ofTest(frame.getClassName(), "#" + frame.getMethodName(), List.of());
            }
        }
        ArgumentFile file = new ArgumentFile(RepeatCommand::processArguments);
        return new RepeatCommand(selection -> concat(List.of("java"), selection.properties(), file.reference()));
    }

    /**
     * Repeats a check of {@code holdfast tck}.
     *
     * @param arguments the arguments of {@code java} that run the command, without {@code --only} and {@code --seed}
     * @param secret whether the arguments may contain a secret
     */
    public static RepeatCommand ofCli(List<String> arguments, boolean secret) {
        ArgumentFile file = new ArgumentFile(() -> arguments);
        return new RepeatCommand(selection -> concat(
                List.of("java"), secret ? file.reference() : arguments, selection.options("--only ", "--seed ")));
    }

    /** Repeats a check of a main class that takes {@code only=} after the given arguments. */
    public static RepeatCommand ofMain(Class<?> main, List<String> arguments) {
        ArgumentFile file = new ArgumentFile(() -> concat(jvmArguments(), List.of(main.getName()), arguments));
        return new RepeatCommand(
                selection -> concat(List.of("java"), file.reference(), selection.options("only=", "seed=")));
    }

    private static RepeatCommand ofTest(String testClass, String method, List<String> profile) {
        if (System.getProperty("surefire.test.class.path") != null) {
            return new RepeatCommand(
                    selection -> concat(maven(testClass, method), profile, settings(), selection.properties()));
        }
        ArgumentFile file = new ArgumentFile(
                () -> concat(jvmArguments(), profile, List.of(TestMain.class.getName(), testClass + method)));
        return new RepeatCommand(selection -> concat(List.of("java"), selection.properties(), file.reference()));
    }

    /** Returns the command that runs the test from the root of its Maven project. */
    private static List<String> maven(String testClass, String method) {
        Path module = Path.of(System.getProperty("basedir", "")).toAbsolutePath();
        Path root = module;
        for (Path parent = module.getParent(); parent != null; parent = parent.getParent()) {
            if (listsModule(parent, root)) {
                root = parent;
            }
        }
        String simpleName = testClass.substring(testClass.lastIndexOf('.') + 1);
        // The two plugins start their JVMs alike, so only the selection or the default name patterns tell them apart.
        boolean failsafe = System.getProperty("it.test") != null
                || (System.getProperty("test") == null && simpleName.matches("IT.*|.*IT|.*ITCase"));
        List<String> command = new ArrayList<>(List.of("mvn", failsafe ? "verify" : "test"));
        if (!root.equals(module)) {
            command.addAll(List.of("-pl", root.relativize(module).toString(), "-am"));
        }
        command.add((failsafe ? "-Dit.test=" : "-Dtest=") + testClass + method);
        if (failsafe) {
            command.addAll(List.of("-Dtest=none", "-Dfailsafe.failIfNoSpecifiedTests=false"));
        }
        if (failsafe || !root.equals(module)) {
            command.add("-Dsurefire.failIfNoSpecifiedTests=false");
        }
        return command;
    }

    private static boolean listsModule(Path parent, Path module) {
        try {
            return Files.readString(parent.resolve("pom.xml"))
                    .contains("<module>" + parent.relativize(module).toString().replace('\\', '/') + "</module>");
        } catch (IOException e) {
            return false;
        }
    }

    private static List<String> settings() {
        return System.getProperties().stringPropertyNames().stream()
                .filter(name -> name.matches(SETTINGS))
                .sorted()
                .map(name -> "-D" + name + "=" + System.getProperty(name))
                .toList();
    }

    private static boolean isTest(StackWalker.StackFrame frame) {
        Method[] methods;
        try {
            methods = frame.getDeclaringClass().getDeclaredMethods();
        } catch (LinkageError e) {
            // A class of a build tool or IDE may refer to an optional dependency that is absent.
            return false;
        }
        return Arrays.stream(methods)
                .filter(method -> method.getName().equals(frame.getMethodName()))
                .map(Method::getAnnotations)
                .flatMap(Arrays::stream)
                .anyMatch(annotation -> annotation.annotationType().getName().matches("org\\.junit\\..*Test.*"));
    }

    /** Returns the options and the class path of this JVM. */
    private static List<String> jvmArguments() {
        return concat(
                withoutSelection(ManagementFactory.getRuntimeMXBean().getInputArguments()),
                List.of("-cp", System.getProperty("java.class.path")));
    }

    /** Returns the arguments with which this JVM was started. */
    private static List<String> processArguments() {
        return ProcessHandle.current()
                .info()
                .arguments()
                .map(Arrays::asList)
                // An argument file cannot name another one.
                .filter(all -> all.stream().noneMatch(argument -> argument.startsWith("@")))
                .map(RepeatCommand::withoutSelection)
                .orElseGet(() -> {
                    List<String> program =
                            List.of(System.getProperty("sun.java.command", "").split(" "));
                    return concat(
                            jvmArguments(), program.get(0).endsWith(".jar") ? List.of("-jar") : List.of(), program);
                });
    }

    /** Drops the options that the command replaces, and the agents of a debugger or IDE that will be gone. */
    private static List<String> withoutSelection(List<String> options) {
        return options.stream()
                .filter(option ->
                        !option.matches("-agentlib:jdwp.*|-javaagent:.*idea_rt.*|-Dholdfast\\.(tck\\.only|seed)=.*"))
                .toList();
    }

    @SafeVarargs
    private static List<String> concat(List<String>... parts) {
        List<String> all = new ArrayList<>();
        for (List<String> part : parts) {
            all.addAll(part);
        }
        return all;
    }

    private static String quote(String word) {
        return word.matches("[\\w@%+=:,./-][\\w@%+=:,./#-]*") ? word : "'" + word.replace("'", "'\\''") + "'";
    }
}
