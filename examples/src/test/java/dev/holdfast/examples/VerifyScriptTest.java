package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code ./verify} as an ordinary user whose Docker does not answer. */
@Timeout(120)
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs Linux or macOS for the script")
class VerifyScriptTest {
    @TempDir
    private Path tools;

    @Test
    void withoutDockerTheUnitTestsAreSuggested() throws Exception {
        replace("id", "echo 1000");
        replace("docker", "exit 1");
        // The script must not start a build inside this one.
        replace("mvn", "exit 1");
        ProcessBuilder builder =
                new ProcessBuilder(Markdown.ROOT.resolve("verify").toString());
        builder.environment().remove("DOCKER_HOST");
        builder.environment().put("PATH", tools + File.pathSeparator + System.getenv("PATH"));
        Process verify = builder.redirectErrorStream(true).start();

        assertThat(new String(verify.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .contains("Missing: a running Docker engine", "./verify --unit");
        assertThat(verify.waitFor()).isEqualTo(1);
    }

    private void replace(String command, String script) throws IOException {
        Path file = Files.writeString(tools.resolve(command), "#!/bin/sh\n" + script + "\n");
        assertThat(file.toFile().setExecutable(true)).isTrue();
        assertThat(file).isExecutable();
    }
}
