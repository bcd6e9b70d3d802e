package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.ServerNode;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Determines the versions that a report names. */
public final class Versions {
    private Versions() {}

    /** Returns the versions of the TCK, the lock under test, Java, and the servers if their images are known. */
    static Map<String, String> of(Harness harness, String lock) {
        Map<String, String> versions = new LinkedHashMap<>();
        versions.put("tck", tck("version"));
        versions.put("tck-commit", tck("commit"));
        versions.put("tck-date", tck("date"));
        versions.put("lock", lock);
        versions.put("java", Runtime.version() + " (" + System.getProperty("java.vendor") + ")");
        String images = harness.nodes().stream()
                .map(ServerNode::containerImage)
                .flatMap(Optional::stream)
                .distinct()
                .collect(Collectors.joining(", "));
        if (!images.isEmpty()) {
            versions.put("server", images);
        }
        return Collections.unmodifiableMap(versions);
    }

    /** Names the class, with its jar and the version in the jar's manifest if there are any. */
    public static String of(Class<?> type) {
        String version = type.getPackage() == null ? null : type.getPackage().getImplementationVersion();
        Optional<String> jar = jar(type);
        return type.getName()
                + (version == null || jar.filter(name -> name.contains(version)).isPresent() ? "" : " " + version)
                + jar.map(name -> " in " + name).orElse(version == null ? " (not packaged)" : "");
    }

    /** Names an adapter, and the jars of its fields' types, which usually include the library under test. */
    static String ofAdapter(Class<?> adapter) {
        String libraries = Stream.<Class<?>>iterate(adapter, Objects::nonNull, Class::getSuperclass)
                .flatMap(type -> Arrays.stream(type.getDeclaredFields()))
                .flatMap(field -> classes(field.getGenericType()))
                .flatMap(type -> jar(type).stream())
                .distinct()
                .collect(Collectors.joining(", "));
        return libraries.isEmpty() ? of(adapter) : adapter.getName() + " on " + libraries;
    }

    /** Returns the class of a type, and those of its type arguments, such as the locks in a map. */
    private static Stream<Class<?>> classes(Type type) {
        if (type instanceof ParameterizedType generic) {
            return Stream.concat(Stream.of(generic.getRawType()), Arrays.stream(generic.getActualTypeArguments()))
                    .flatMap(Versions::classes);
        }
        return type instanceof Class<?> plain ? Stream.of(plain) : Stream.empty();
    }

    /** Returns the file name of the class's jar, or empty if the class belongs to the JDK or is in a directory. */
    static Optional<String> jar(Class<?> type) {
        CodeSource source = type.getProtectionDomain().getCodeSource();
        if (source == null
                || source.getLocation() == null
                || !source.getLocation().getProtocol().equals("file")) {
            return Optional.empty();
        }
        try {
            Path path = Path.of(source.getLocation().toURI());
            return Files.isRegularFile(path) ? Optional.of(String.valueOf(path.getFileName())) : Optional.empty();
        } catch (URISyntaxException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private static String tck(String key) {
        Properties properties = new Properties();
        try (InputStream in = Versions.class.getResourceAsStream("version.properties")) {
            if (in != null) {
                properties.load(in);
            }
        } catch (IOException e) {
            return "(unreadable)";
        }
        return properties.getProperty(key, "unknown");
    }
}
