package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sample.SampleProvider;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the commands of the shaded jar with a provider in a separate jar. */
class ProviderOptionIT {
    @TempDir
    private Path directory;

    private String holdfast(List<String> arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of("-jar", System.getProperty("holdfast.jar", "")));
        command.addAll(arguments);
        ChildJvm.Result result = ChildJvm.run(directory, Map.of(), command);
        return result.out() + result.err();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "guarantees alpha://x|effective at alpha://x",
                "list --format json alpha://x|[]",
                "release --name n --yes alpha://x|nothing to release",
                "raise-tokens --above 5 alpha://x|later tokens are greater than 5",
                "demo alpha://x|alpha://x, clients in this process",
                "run --name n alpha://x -- echo ran|ran"
            })
    void everyCommandTakesAProvider(String command, String output) throws Exception {
        Path jar = new JarBuilder()
                .classes(SampleProvider.class, SampleProvider.Alpha.class)
                .provider("alpha", SampleProvider.Alpha.class)
                .jar(directory, "alpha.jar");
        List<String> arguments = new ArrayList<>(List.of(command.split(" ")));
        arguments.addAll(1, List.of("--provider", jar.toString()));

        assertThat(holdfast(arguments)).contains(output).doesNotContain("No provider for");
    }

    @Test
    void theErrorForAnUnknownSchemeNamesTheOption() throws Exception {
        assertThat(holdfast(List.of("list", "alpha://x"))).contains("--provider JAR");
    }
}
