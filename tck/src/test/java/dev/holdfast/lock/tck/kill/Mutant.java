package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.tck.LockProviderTck;
import java.io.File;
import java.io.IOException;
import java.io.StringWriter;
import java.net.URI;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;
import org.jspecify.annotations.Nullable;

/**
 * A deliberate bug in lock-api, for rules that the engine enforces and that no backend can break. One piece of source
 * text is replaced, the class is recompiled, and the checks run in a fresh class loader.
 *
 * @param name a description of the bug
 * @param file the source file, relative to {@code dev/holdfast/lock}
 * @param line the text to replace, which must occur exactly once
 * @param into the replacement
 * @param message a fragment of the expected failure message
 * @param detectedBy the check that must detect the bug
 * @param mayFail all checks that may fail, including that one
 * @param minimal whether the backend under test claims neither reentrancy nor shared locks
 */
record Mutant(
        String name,
        String file,
        String line,
        String into,
        String message,
        String detectedBy,
        Set<String> mayFail,
        boolean minimal) {
    private static final Path SOURCES = Path.of("../lock-api/src/main/java/dev/holdfast/lock");

    /** A minimal class path, because the compiler opens every jar on it for each mutant. */
    private static final String CLASS_PATH = Stream.of(LockClient.class, Mutant.class, Nullable.class)
            .map(type -> Path.of(URI.create(Loader.location(type).toString())).toString())
            .collect(Collectors.joining(File.pathSeparator));

    static List<Mutant> all() {
        return Stream.of(Mutants.all(), PatternDefects.mutants(), SharedDefects.mutants())
                .flatMap(List::stream)
                .toList();
    }

    static Mutant of(
            String name, String file, String line, String into, String message, String detectedBy, String... others) {
        Set<String> mayFail = new TreeSet<>(Arrays.asList(others));
        mayFail.add(detectedBy);
        return new Mutant(name, file, line, into, message, detectedBy, mayFail, false);
    }

    /** Returns this mutant for a backend without reentrancy and shared locks. */
    Mutant onMinimalBackend() {
        return new Mutant(name, file, line, into, message, detectedBy, mayFail, true);
    }

    /** Compiles the mutant and loads the test class in a class loader that uses it. */
    Class<?> load(Class<?> testClass, Path directory) throws IOException, ClassNotFoundException {
        return new Loader(apply(directory)).loadClass(testClass.getName());
    }

    /** Compiles the changed source file into a new subdirectory, and returns that subdirectory. */
    Path apply(Path directory) throws IOException {
        // Joining the lines makes matching independent of formatting. Line comments would swallow the rest.
        String source = oneLine(Files.readString(SOURCES.resolve(file))
                .replaceAll("(?m)^\\s*//.*$", "")
                .replaceAll("(?m)\\s// .*$", ""));
        String anchor = oneLine(line);
        int at = source.indexOf(anchor);
        if (at < 0 || source.indexOf(anchor, at + 1) >= 0) {
            throw new IllegalStateException(
                    "Mutant \"" + name + "\" needs exactly one occurrence in " + file + " of: " + line);
        }
        String changed = source.replace(anchor, into);
        Path classes = Files.createTempDirectory(directory, "mutant");
        compile(changed, classes);
        return classes;
    }

    private static String oneLine(String text) {
        return text.replaceAll("\\s+", " ");
    }

    private void compile(String source, Path classes) {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        StringWriter errors = new StringWriter();
        boolean ok = compiler.getTask(
                        errors,
                        null,
                        null,
                        List.of("-proc:none", "-nowarn", "-d", classes.toString(), "-cp", CLASS_PATH),
                        null,
                        List.of(
                                new SimpleJavaFileObject(
                                        URI.create("string:///dev/holdfast/lock/" + file), JavaFileObject.Kind.SOURCE) {
                                    @Override
                                    public CharSequence getCharContent(boolean ignoreEncodingErrors) {
                                        return source;
                                    }
                                }))
                .call();
        if (!ok) {
            throw new IllegalStateException("Mutant \"" + name + "\" does not compile:\n" + errors);
        }
    }

    /** Loads the project's classes itself, preferring the mutated ones, and delegates all others to its parent. */
    private static final class Loader extends URLClassLoader {
        Loader(Path changed) throws IOException {
            super(
                    new URL[] {
                        changed.toUri().toURL(),
                        location(LockClient.class),
                        location(LockProviderTck.class),
                        location(Mutant.class)
                    },
                    Mutant.class.getClassLoader());
        }

        private static URL location(Class<?> type) {
            return type.getProtectionDomain().getCodeSource().getLocation();
        }

        @Override
        protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            synchronized (getClassLoadingLock(name)) {
                Class<?> loaded = findLoadedClass(name);
                if (loaded == null) {
                    // ServiceLoader also finds the tutorial's provider, which must implement this loader's SPI.
                    boolean own = name.startsWith("dev.holdfast.") || name.startsWith("tutorial.");
                    loaded = own ? findClass(name) : super.loadClass(name, false);
                }
                return loaded;
            }
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
