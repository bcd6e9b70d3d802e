package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Usage errors end up in cron mail and CI logs, so they show no part of a password. No command here reaches a server. */
class UsageErrorsTest {
    /** Every part of a generated password has one of these letters, and no message has any. */
    private static final String LETTERS = "\u03b6\u03be\u03c8";

    private static final String SEPARATORS = "@/?&=:,;#%'\"\\-+ \n\u001b";
    private static final int ROUNDS = 8;

    private static final List<String> URIS = List.of(
            "redis://:%s@h",
            "redis://app:%s@h:6379/0?tls=true",
            "//app:%s@h",
            "redis://h?password=%s",
            "jdbc:postgresql://h/db?user=app&password=%s&ssl=true");

    private static final List<String> COMMANDS = List.of(
            "list memory:",
            "guarantees memory:",
            "demo memory:",
            "release --name n memory:",
            "raise-tokens --above 1 memory:",
            "tck --uri memory:");

    private final Random random = new Random(7);

    @Test
    void anOptionThatDoesNotExist() {
        for (int i = 0; i < 3 * ROUNDS; i++) {
            String password = password();
            List<String> option = pick(
                    List.of(List.of("--password", password), List.of("--pw=" + password), List.of("-p" + password)));
            assertShowsNoPassword(insert(option, pick(COMMANDS)));
            assertShowsNoPassword(replace("run --name n % memory: -- true", option));
        }
    }

    @Test
    void aSecondUri() {
        for (int i = 0; i < 3 * ROUNDS; i++) {
            assertShowsNoPassword(insert(List.of(uri()), pick(COMMANDS)));
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "%",
                "help %",
                "version %",
                "tck %",
                "list --format % memory:",
                "list --name n --permits % memory:",
                "raise-tokens --above % memory:",
                "run --name n --wait % memory: -- true",
                "run --name n --label % memory: -- true",
                "run --name n --require % memory: -- true",
                "run --name n memory: % -- true",
                "run --name n memory: -- %",
                "tck --uri memory: --lease %",
                "tck --uri memory: --provider %"
            })
    void aUriInTheWrongPlace(String command) {
        for (int i = 0; i < ROUNDS; i++) {
            assertShowsNoPassword(replace(command, List.of(uri())));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"list %", "release % --name n", "tck --uri %", "guarantees --format %"})
    void aUriThatTheShellHasSplitAtASpace(String command) {
        for (int i = 0; i < ROUNDS; i++) {
            String uri = pick(URIS).formatted(password() + pick(List.of(" ", " -", " --")) + password());
            assertShowsNoPassword(replace(command, List.of(uri.split(" +"))));
        }
    }

    @Test
    void theRestOfASplitUriIsNotNamedAsAnOption() {
        assertThat(ChildJvm.inThisJvm("list", "redis://h?password=a", "--hush").err())
                .contains("argument 3 is an unknown option")
                .doesNotContain("hush");
    }

    @Test
    void theRestOfASplitUriIsNotNamedAsTheProgram() {
        assertThat(assertShowsNoPassword(replace("run --name n memory: % -- true", List.of(LETTERS))))
                .contains("the argument after the URI, was not found");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "guarantees --formt json|argument 2 is an unknown option: --formt",
                "tck --uri memory: --provider /no//such.jar|--provider names a missing file",
                "list memory: --password x|argument 3 is an unknown option",
                "release --name x memory: x|argument 5 is unexpected",
                "run --name n --bad memory: -- job --bad|argument 4 is an unknown option",
                "list --format xml memory:|but was 'xml'",
                "tck --uri memory: --lasting redis://h?a=b|--lasting takes OPTION=VALUE",
                "run --name no-such-job memory: -- no-such-job|holdfast: no-such-job was not found",
                "run --name n memory: no-such-job|holdfast: no-such-job was not found"
            })
    void theMessageStillLocatesTheMistake(String command, String message) {
        assertThat(ChildJvm.inThisJvm(command.split(" ")).err()).contains(message);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "lsit redis://h|argument 1 is unexpected. Did you mean list?",
                "lst redis://app:hush@h|unexpected. Did you mean list?",
                "raise --above 1 redis://h|unexpected. Did you mean raise-tokens?",
                "hush redis://h|argument 1 is unexpected.",
                "-v|argument 1 is an unknown option: -v. Did you mean --version?",
                "help hush|the argument of help is not a command",
                "list redis://h --json|argument 3 is an unknown option: --json.",
                "list redis://app:hush@h --json|: --json.",
                "list --json redis://h?password=hush|: --json.",
                "list redis://h hush|argument 3 is unexpected.",
                "list redis://h --password=hush|: --password.",
                "list redis://h --password:hush|: --password***.",
                "list redis://h --password\thush|: --password***.",
                "list redis://h app:hush|argument 3 is unexpected.",
                "list redis://h?namespace=a --json|: --json.",
                "run --name n redis://h --wiat 5s -- rsync a u@h:b|: --wiat.",
                "list redis://h -phush|: -p***.",
                "run --name a:b --wiat=5s redis://h -- true|: --wiat. Did you mean --wait?",
                "run --name n redis://h --holdAtLeast 5s -- true|: --holdAtLeast. Did you mean --hold-at-least?",
                "run --name n redis://h -w 5 -- true|: -w. Did you mean --wait?",
                "run --name n redis://h ls -l|: -l. If the option is the program's, put -- before the program",
                "list --provider absent.jar memory:|--provider names a missing file: absent.jar",
                "tck --uri memory: --provider target//missing.jar|missing file: target//missing.jar"
            })
    void aMistakeWithoutASecretIsNamed(String command, String message) {
        ChildJvm.Result result = ChildJvm.inThisJvm(command.split(" "));
        assertThat(result.err()).contains(message).doesNotContain("hush");
        assertThat(result.exit()).isEqualTo(2);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "run --name n memory: df -h",
                "run --name n memory: df -hT",
                "run --name n memory: ssh -V",
                "run --name n memory: pg_dump -h db",
                "run --name n memory: pg_dump --version",
                "run --name n memory: df -h -- /",
                "run --name n df -h -- /",
                "run --name n df -h",
                "-V run --name n memory: true"
            })
    void helpOrVersionBesideAProgramIsAUsageError(String command) {
        ChildJvm.Result result = ChildJvm.inThisJvm(command.split(" "));
        assertThat(result.exit()).isEqualTo(2);
        assertThat(result.out()).isEmpty();
        assertThat(result.err()).contains("put -- before the program");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "run -h",
                "run --name n -h",
                "run --name n memory: -h",
                "run --name n - -h",
                "run --name n memory: --help -- true"
            })
    void helpThatCannotBeAProgramsOptionIsShown(String command) {
        ChildJvm.Result result = ChildJvm.inThisJvm(command.split(" "));
        assertThat(result.exit()).isZero();
        assertThat(result.out()).startsWith("Usage: holdfast run");
    }

    @ParameterizedTest
    @CsvSource({"help, --help", "help run, run --help", "version, --version", "version -V, -V"})
    void helpAndVersionAreCommandsToo(String command, String option) {
        ChildJvm.Result result = ChildJvm.inThisJvm(command.split(" "));
        assertThat(result.out()).isNotBlank();
        assertThat(result).isEqualTo(ChildJvm.inThisJvm(option.split(" ")));
    }

    @ParameterizedTest
    @ValueSource(strings = {"%", "list --format % memory:", "list --name n --permits % memory:", "list memory: %"})
    void terminalEscapesAreNotPrinted(String command) {
        assertShowsNoPassword(replace(command, List.of("a\u001b[2J")));
    }

    private static String assertShowsNoPassword(List<String> arguments) {
        ChildJvm.Result result = ChildJvm.inThisJvm(arguments.toArray(String[]::new));
        assertThat(result.exit()).as("%s", arguments).isNotZero();
        assertThat(result.out() + result.err())
                .as("%s", arguments)
                .startsWith("holdfast: ")
                .doesNotContainPattern("[" + LETTERS + "\u001b]|%C[EF]");
        return result.err();
    }

    private String password() {
        StringBuilder password = new StringBuilder();
        for (int parts = 1 + random.nextInt(4); parts > 0; parts--) {
            password.append(LETTERS.charAt(random.nextInt(LETTERS.length())));
            if (parts > 1) {
                password.append(SEPARATORS.charAt(random.nextInt(SEPARATORS.length())));
            }
        }
        return password.toString();
    }

    private String uri() {
        String password = password();
        return pick(URIS)
                .formatted(random.nextInt(4) == 0 ? URLEncoder.encode(password, StandardCharsets.UTF_8) : password);
    }

    /** Inserts the words at a random position that does not separate an option from its value. */
    private List<String> insert(List<String> words, String command) {
        List<String> arguments = new ArrayList<>(List.of(command.split(" ")));
        int at = random.nextInt(arguments.size() + 1);
        arguments.addAll(at > 0 && arguments.get(at - 1).startsWith("--") ? at + 1 : at, words);
        return arguments;
    }

    private static List<String> replace(String command, List<String> words) {
        return Stream.of(command.split(" "))
                .flatMap(word -> word.equals("%") ? words.stream() : Stream.of(word))
                .toList();
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
