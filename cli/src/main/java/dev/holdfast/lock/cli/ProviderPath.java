package dev.holdfast.lock.cli;

import dev.holdfast.lock.cli.text.NativeText;
import dev.holdfast.lock.cli.text.Redaction;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.MalformedURLException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Enumeration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The option {@code --provider}, which puts third-party providers before the command's own class path. */
final class ProviderPath {
    @Option(
            names = "--provider",
            paramLabel = "JAR",
            description = "A provider's jar or class path, with its dependencies; repeatable."
                    + " The bundled providers are always available.")
    private List<String> values = List.of();

    /** Returns the class path for a child JVM. */
    String classPath() {
        List<String> path = entries();
        path.add(System.getProperty("java.class.path"));
        return String.join(File.pathSeparator, path);
    }

    /** Lets this thread, and the threads that it starts, find the providers. */
    void install() {
        if (!values.isEmpty()) {
            URL[] urls = entries().stream().map(ProviderPath::url).toArray(URL[]::new);
            Thread.currentThread().setContextClassLoader(new ProvidersFirst(urls));
        }
    }

    private List<String> entries() {
        List<String> entries = new ArrayList<>();
        for (String value : values) {
            NativeText.requireFileName("--provider", value);
            for (String jar : value.split(File.pathSeparator, -1)) {
                if (!Files.exists(Path.of(jar))) {
                    // A part of a misplaced URI would no longer show where its password begins.
                    String shown = Redaction.of(value).equals(value) ? jar : value;
                    throw new IllegalArgumentException("--provider names a missing file: " + shown);
                }
                entries.add(jar);
            }
        }
        return entries;
    }

    private static URL url(String file) {
        try {
            return Path.of(file).toUri().toURL();
        } catch (MalformedURLException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Gives a provider its own version of a driver that the command bundles too, as a child JVM's class path does. */
    private static final class ProvidersFirst extends URLClassLoader {
        ProvidersFirst(URL[] urls) {
            super(urls, ProviderPath.class.getClassLoader());
        }

        @Override
        protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            String file = name.replace('.', '/') + ".class";
            // The command shares the JDK and the SPI with the provider, and keeps a driver's log out of its output.
            boolean shared = name.matches("(dev\\.holdfast|org\\.slf4j)\\..*")
                    || getPlatformClassLoader().getResource(file) != null;
            boolean own = !shared && findResource(file) != null;
            return own && findLoadedClass(name) == null ? findClass(name) : super.loadClass(name, resolve);
        }

        @Override
        public @Nullable URL getResource(String name) {
            URL own = findResource(name);
            return own != null ? own : super.getResource(name);
        }

        /** A bundled driver's service files name classes that the provider's version cannot use; the JDK can use both. */
        @Override
        public Enumeration<URL> getResources(String name) throws IOException {
            boolean jdkService = name.startsWith("META-INF/services/java.");
            return !jdkService && findResource(name) != null ? findResources(name) : super.getResources(name);
        }
    }
}
