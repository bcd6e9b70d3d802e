package dev.holdfast.lock.tck.internal.clock;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.Charset;
import java.nio.charset.CharsetEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Calendar;
import java.util.Date;
import java.util.GregorianCalendar;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the agent from a path with spaces and non-ASCII letters, in a JVM whose class path starts with an unusable ASM. */
@Tag("slow")
@Timeout(value = 90, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class JvmClockTest {
    private static final List<Duration> OFFSETS = List.of(Duration.ZERO, Duration.ofHours(1), Duration.ofHours(-1));

    private JvmClock clock;
    private Process child;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        CharsetEncoder fileNames =
                Charset.forName(System.getProperty("native.encoding")).newEncoder();
        String letters = Stream.of("한", "é").filter(fileNames::canEncode).collect(Collectors.joining());
        // Windows cannot delete the clock's mapped file, which would fail the cleanup of a @TempDir.
        clock = new JvmClock(Files.createTempDirectory("a user's files " + letters));
        Files.createFile(
                Files.createDirectories(directory.resolve("org/objectweb/asm")).resolve("ClassReader.class"));
        ProcessBuilder builder = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xverify:all",
                        "-Xbatch", // a hot method waits for its compilation
                        "-cp",
                        directory + File.pathSeparator + System.getProperty("java.class.path"),
                        Child.class.getName())
                .redirectError(ProcessBuilder.Redirect.INHERIT);
        builder.environment().putAll(clock.environment());
        child = builder.start();
    }

    @AfterEach
    void stop() throws InterruptedException {
        child.destroyForcibly().waitFor();
        clock.close();
    }

    @Test
    void shiftsEveryReadingOfTheWallClockBeforeAndAfterCompilation() throws IOException {
        for (int calls : List.of(1, 50_000)) {
            for (Duration offset : OFFSETS) {
                clock.shift(offset);
                for (int i = 0; i < Child.READINGS.size(); i++) {
                    assertThat(ask("read " + i + " " + calls) - System.currentTimeMillis() - offset.toMillis())
                            .as("the error of reading %d after %d calls, at the offset %s", i, calls, offset)
                            .isBetween(-60_000L, 60_000L);
                }
            }
        }
    }

    @Test
    void keepsTheMonotonicClockAndTheLengthOfWaits() throws IOException {
        for (Duration offset : OFFSETS) {
            clock.shift(offset);
            long before = System.nanoTime();
            assertThat(ask("nanoTime")).isBetween(before, System.nanoTime());
            assertThat(ask("awaitUntil")).as("milliseconds").isGreaterThan(150);
            assertThat(ask("parkUntil")).as("wake-ups").isLessThan(10);
        }
    }

    private long ask(String command) throws IOException {
        child.outputWriter().append(command + "\n").flush();
        return Long.parseLong(child.inputReader().readLine());
    }

    @SuppressWarnings({"JavaUtilDate", "WaitNotInLoop"})
    static final class Child {
        static final List<LongSupplier> READINGS = List.of(
                () -> System.currentTimeMillis(),
                System::currentTimeMillis,
                () -> Instant.now().toEpochMilli(),
                Clock.systemUTC()::millis,
                InstantSource.system()::millis,
                () -> LocalDateTime.now(ZoneOffset.UTC)
                        .toInstant(ZoneOffset.UTC)
                        .toEpochMilli(),
                () -> new Date().getTime(),
                () -> Calendar.getInstance().getTimeInMillis(),
                () -> new GregorianCalendar().getTimeInMillis());

        public static void main(String[] args) throws Exception {
            BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
            for (String line; (line = in.readLine()) != null; ) {
                String[] words = line.split(" ", -1);
                long result = switch (words[0]) {
                    case "read" -> read(READINGS.get(Integer.parseInt(words[1])), Integer.parseInt(words[2]));
                    case "awaitUntil" -> awaitUntil();
                    case "parkUntil" -> parkUntil();
                    default -> System.nanoTime();
                };
                System.out.println(result);
            }
        }

        private static long read(LongSupplier reading, int calls) {
            long time = 0;
            for (int i = 0; i < calls; i++) {
                time = reading.getAsLong();
            }
            return time;
        }

        private static long awaitUntil() throws InterruptedException {
            long start = System.nanoTime();
            ReentrantLock lock = new ReentrantLock();
            lock.lock();
            lock.newCondition().awaitUntil(new Date(System.currentTimeMillis() + 200));
            return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
        }

        private static long parkUntil() {
            long wakeUps = 0;
            for (long end = System.currentTimeMillis() + 200; System.currentTimeMillis() < end; wakeUps++) {
                LockSupport.parkUntil(end);
            }
            return wakeUps;
        }
    }
}
