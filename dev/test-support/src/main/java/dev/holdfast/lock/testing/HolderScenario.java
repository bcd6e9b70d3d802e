package dev.holdfast.lock.testing;

import static org.junit.jupiter.api.Assumptions.abort;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Trouble in the holder's own process that must not cost it a lock unnoticed. Each scenario runs in a new JVM. */
public enum HolderScenario {
    /** The heap is full for four seconds. Afterwards each loss is reported, and new locks are granted and renewed. */
    FULL_HEAP("-Xmx96m"),
    /** Virtual threads lose their carrier inside lock calls for longer than a lease. Skipped without a JDK 21. */
    STARVED_CARRIER("-Djdk.virtualThreadScheduler.parallelism=1"),
    /** Ten thousand threads wait for as many locks, while their client holds one more. */
    MANY_WAITERS("-Xss256k");

    private static final Pattern HAS_VIRTUAL_THREADS = Pattern.compile("JAVA_VERSION=\"(2[1-9]|[3-9]\\d)");

    private final String jvmOption;

    HolderScenario(String jvmOption) {
        this.jvmOption = jvmOption;
    }

    /** Runs the scenario against the servers at this URI, which must allow a lease of six seconds. */
    public void assertSurvived(String uri) throws IOException, InterruptedException {
        assertSurvived(uri, uri);
    }

    /** Runs the scenario with another URI for the client that holds the 10,000 locks of {@link #MANY_WAITERS}. */
    public void assertSurvived(String uri, String rivalUri) throws IOException, InterruptedException {
        Jvm.at(javaHome())
                .with(jvmOption)
                .main(HolderScenarioMain.class, name(), uri, rivalUri)
                .run();
    }

    private Path javaHome() throws IOException {
        Path current = Path.of(System.getProperty("java.home"));
        if (this != STARVED_CARRIER || Runtime.version().feature() >= 21) {
            return current;
        }
        List<Path> siblings;
        try (Stream<Path> all = Files.list(current.resolve(".."))) {
            siblings = all.sorted().toList();
        }
        for (Path home : siblings) {
            Path release = home.resolve("release");
            if (Files.isRegularFile(release)
                    && HAS_VIRTUAL_THREADS.matcher(Files.readString(release)).find()) {
                return home;
            }
        }
        return abort("Virtual threads need a JDK 21 or newer, in the same directory as " + current);
    }
}
