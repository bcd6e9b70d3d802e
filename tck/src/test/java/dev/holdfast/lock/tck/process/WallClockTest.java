package dev.holdfast.lock.tck.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
@EnabledOnOs(value = OS.LINUX, disabledReason = "needs Linux")
class WallClockTest {
    @Test
    void shiftsANativeProgram(@TempDir Path directory) throws Exception {
        assertThat(WallClock.canBeCompiled()).isTrue();
        assertThat(WallClock.isAvailable()).isTrue();
        WallClock clock = WallClock.in(directory);
        assertThat(hoursAhead(clock.environment())).isZero();
        clock.shift(Duration.ofHours(-2));
        assertThat(hoursAhead(clock.environment())).isEqualTo(-2);
    }

    @Test
    void libraryReadsTheOffsetFromAnyPath(@TempDir Path directory) throws Exception {
        Path offset = Files.writeString(directory.resolve("a \"long\" name ".repeat(15)), "3600000");
        Path library = WallClock.library(directory, offset.toString());
        assertThat(hoursAhead(Map.of("LD_PRELOAD", library.toString()))).isOne();
    }

    private static long hoursAhead(Map<String, String> environment) throws IOException {
        ProcessBuilder date = new ProcessBuilder("date", "+%s");
        date.environment().putAll(environment);
        long seconds = Long.parseLong(date.start().inputReader().readLine());
        return Math.round((seconds - Instant.now().getEpochSecond()) / 3600.0);
    }
}
