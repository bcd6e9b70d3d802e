package dev.holdfast.lock.tck.internal.clock;

import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** An adjustable wall clock for child JVMs, on any operating system. The monotonic clock is not affected. */
public final class JvmClock implements AutoCloseable {
    /** The newest Java whose class files the embedded ASM reads. */
    public static final int NEWEST_JAVA = 28;

    private static final String OPTIONS = "JAVA_TOOL_OPTIONS";

    private final Path directory;
    private final Path agent;
    private final Path asm;
    private final Path offsetFile;
    private final ByteBuffer offset;

    /** Creates a clock with no offset in an empty directory, which {@link #close} deletes. */
    public JvmClock(Path directory) throws IOException {
        this.directory = directory;
        agent = directory.resolve("agent.jar");
        asm = Files.write(directory.resolve("asm.jar"), ClockLibrary.resource("asm.jar"));
        offsetFile = directory.resolve("offset");
        offset = ClockAgent.map(offsetFile);
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().putValue("Manifest-Version", "1.0");
        manifest.getMainAttributes().putValue("Premain-Class", ClockAgent.class.getName());
        manifest.getMainAttributes().putValue("Boot-Class-Path", "agent.jar");
        manifest.getMainAttributes().putValue("Can-Retransform-Classes", "true");
        try (JarOutputStream jar = new JarOutputStream(Files.newOutputStream(agent), manifest)) {
            jar.putNextEntry(new JarEntry(ClockAgent.class.getName().replace('.', '/') + ".class"));
            jar.write(ClockLibrary.resource("ClockAgent.class"));
        }
    }

    /** Sets the offset from the real time. */
    public void shift(Duration by) {
        offset.putLong(0, by.toMillis());
    }

    /** Returns the environment variables that make a JVM use this clock. */
    public Map<String, String> environment() {
        var tck = JvmClock.class.getProtectionDomain().getCodeSource().getLocation();
        // The JVM decodes an agent's arguments as UTF-8, but Windows passes them in its own code page.
        String option = Stream.of(offsetFile.toUri(), asm.toUri(), URI.create(tck.toString()))
                .map(URI::toASCIIString)
                .collect(Collectors.joining(" ", "-javaagent:" + agent + "=", ""));
        return Map.of(OPTIONS, System.getenv().getOrDefault(OPTIONS, "") + " \"" + option + "\"");
    }

    /** Deletes the files as far as possible. Windows keeps those that are mapped or open. */
    @Override
    public void close() {
        List.of(agent, asm, offsetFile, directory).forEach(file -> file.toFile().delete());
    }
}
