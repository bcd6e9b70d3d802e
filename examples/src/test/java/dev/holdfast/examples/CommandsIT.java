package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.Jvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the commands in the documentation exist and accept their arguments. Commands that need no server run
 * from this build's classes, because their launcher scripts would start another build.
 */
class CommandsIT {
    /** Matches a command in a code span or a code block, up to a comment or the end of the line. */
    private static final Pattern COMMAND =
            Pattern.compile("(\\./holdfast|\\./verify|examples/run|dev/bench/run)((?: +[^\\s`#|&]+)*)");

    private static final Pattern SPAN = Pattern.compile("`([^`\\n]+)`");

    record Command(String script, List<String> arguments, String place) {
        @Override
        public String toString() {
            return script + " " + String.join(" ", arguments) + " (" + place + ")";
        }
    }

    static Stream<Command> commands() {
        List<Command> found = new ArrayList<>();
        for (Path page : Markdown.pages()) {
            String text = Markdown.text(page);
            SPAN.matcher(text).results().forEach(span -> add(span.group(1), Markdown.name(page), found));
            Markdown.blocks(page).stream()
                    .filter(block ->
                            block.language().isEmpty() || block.language().equals("sh"))
                    .forEach(block -> block.text().lines().forEach(line -> add(line, block.toString(), found)));
        }
        return found.stream().distinct();
    }

    private static void add(String text, String place, List<Command> found) {
        Matcher matcher = COMMAND.matcher(text);
        while (matcher.find()) {
            String arguments = matcher.group(2).strip();
            found.add(new Command(
                    matcher.group(1), arguments.isEmpty() ? List.of() : List.of(arguments.split(" +")), place));
        }
    }

    @ParameterizedTest
    @MethodSource("commands")
    void works(Command command) throws Exception {
        assertThat(Markdown.ROOT.resolve(command.script)).isExecutable();
        List<String> arguments = command.arguments;
        switch (command.script) {
            case "./holdfast" -> {
                List<String> whole = new ArrayList<>(arguments);
                if (arguments.isEmpty() || arguments.stream().anyMatch(word -> word.contains("://"))) {
                    // Other arguments are still validated. After --, the option would go to the child program.
                    whole.add(whole.contains("--") ? whole.indexOf("--") : whole.size(), "--help");
                }
                String out = java("dev.holdfast.lock.cli.Holdfast", whole);
                assertThat(out).isNotEmpty();
                if (!arguments.isEmpty() && whole.contains("--help")) {
                    assertThat(out).contains("holdfast " + arguments.get(0));
                }
            }
            case "./verify" -> {
                for (String argument : arguments) {
                    if (argument.startsWith("-")) {
                        assertThat(Markdown.text(Markdown.ROOT.resolve("verify")))
                                .contains(argument + ") ");
                    } else if (Markdown.text(Markdown.ROOT.resolve(".ci/parts"))
                            .lines()
                            .noneMatch(line -> line.startsWith(argument + " "))) {
                        assertThat(Markdown.ROOT.resolve("provider-" + argument))
                                .isDirectory();
                    }
                }
            }
            case "examples/run" -> {
                String main = arguments.isEmpty() ? "PausedHolder" : arguments.get(0);
                if (arguments.size() > 1) {
                    // The arguments name a server. AdaptersIT runs these examples on one.
                    assertThat(Class.forName("dev.holdfast.examples." + main).getMethods())
                            .anyMatch(method -> method.getName().equals("main"));
                    // That test has JUnit on its class path, but the TCK also needs it among the script's libraries.
                    assertThat(Path.of("target/lib")).isDirectoryContaining("glob:**junit-jupiter-api-*.jar");
                } else {
                    assertThat(java("dev.holdfast.examples." + main, List.of())).isNotEmpty();
                }
            }
            default -> {
                Path sources = Markdown.ROOT.resolve("dev/bench/src/main/java/dev/holdfast/lock/bench");
                for (String argument : arguments) {
                    if (argument.startsWith("-")) {
                        assertThat(Markdown.text(sources.resolve("Bench.java"))).contains("\"" + argument + "\"");
                    } else if (arguments.indexOf(argument) != arguments.indexOf("--only") + 1
                            || !arguments.contains("--only")) {
                        String backend = argument.replaceAll("://.*", "");
                        try (Stream<Path> classes = Files.list(sources)) {
                            assertThat(classes.map(Markdown::name))
                                    .anyMatch(name -> name.toLowerCase(Locale.ROOT)
                                            .matches(".*/" + backend + "(suite|recovery)\\.java"));
                        }
                    }
                }
            }
        }
    }

    @Test
    void readmeShowsTheSetupCommands() {
        assertThat(commands()
                        .filter(command -> command.place.startsWith("README.md"))
                        .map(Command::script))
                .contains("./holdfast", "./verify", "examples/run");
    }

    @Test
    void fencingPageShowsTheOutputOfTheExample() throws Exception {
        String out = java("dev.holdfast.examples.PausedHolder", List.of());
        assertThat(Markdown.text(Markdown.ROOT.resolve("docs/fencing.md"))).contains("```\n" + out + "```\n");
    }

    /** Runs a main class, which must exit with 0, and returns its output. */
    private String java(String main, List<String> arguments) throws IOException, InterruptedException {
        return Jvm.java("-cp", System.getProperty("java.class.path"), main)
                .with(arguments)
                .run();
    }
}
