package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.shedlock.HoldfastLockProvider;
import java.io.BufferedReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbc.JdbcLockProvider;

/** An instance that runs one tick, and is killed within {@code lockAtLeastFor}. */
final class KilledTickMain {
    private static final String EVENT = "killed instance";
    private static final Duration AT_LEAST = Duration.ofSeconds(8);

    private KilledTickMain() {}

    /** Takes a JDBC URL for ShedLock's own provider, or a URI for the adapter. */
    public static void main(String[] arguments) throws Exception {
        LockProvider provider = arguments[0].startsWith("jdbc:")
                ? new JdbcLockProvider(pool(arguments[0]))
                : new HoldfastLockProvider(LockProviders.open(arguments[0]));
        System.out.println("ran " + new Tick(EVENT, List.of(Tick.shedLock(provider, AT_LEAST))).runs());
        var unused = System.in.read();
    }

    static HikariDataSource pool(String url) {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(url);
        return pool;
    }

    /** Checks that the survivors skip the killed instance's tick, and run the next one. */
    static void assertTheNextTickRuns(String address, List<Tick.Instance> survivors) throws Exception {
        Process process = Jvm.java()
                .main(KilledTickMain.class, address)
                .builder()
                .redirectErrorStream(true)
                .start();
        try (BufferedReader output = process.inputReader()) {
            List<String> lines = new ArrayList<>();
            assertThat(output.lines()
                            .peek(lines::add)
                            .filter(line -> line.startsWith("ran "))
                            .findFirst())
                    .as(() -> String.join("\n", lines))
                    .hasValue("ran [1, 1, 1, 1]");
            Wait.pass(Duration.ofSeconds(1));
        } finally {
            process.destroyForcibly().waitFor();
        }
        assertThat(new Tick(EVENT, survivors).runs())
                .as("runs of late instances")
                .containsOnly(0L);
        Wait.pass(AT_LEAST.plusSeconds(2));
        new Tick(EVENT, survivors).assertEachJobRanOnce();
    }
}
