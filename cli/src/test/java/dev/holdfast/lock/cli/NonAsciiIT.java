package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Passes bytes to the CLI jar under {@code env -i}. {@link RunIT} shows that they select the right lock. */
@EnabledOnOs(value = OS.LINUX, disabledReason = "needs Linux, for /proc")
class NonAsciiIT {
    @TempDir
    private Path directory;

    @ParameterizedTest
    @ValueSource(strings = {"", "LC_ALL=C.UTF-8", "LANG=xx_XX.UTF-8 JAVA_TOOL_OPTIONS=-Dfile.encoding=ISO-8859-1"})
    void theProgramGetsTheBytesOfItsNameArgumentsAndEnvironment(String locale) throws Exception {
        ChildJvm.Result result = ChildJvm.script(directory, """
                mkdir bücher && cd bücher
                echo '#!/bin/sh
                printf "%%s|" "$HOLDFAST_NAME" "$CITY" "$@" | od -An -v -tx1' >zähle
                chmod +x zähle
                env -i %s PATH="$PWD:/usr/bin:/bin" CITY=köln $HOLDFAST run --name 'münchen🔒' memory: -- \\
                  zähle café.csv "$(printf 'caf\\351')" '' "it's" '\\0303 $HOME %%s *' 'end
                '
                """.formatted(locale));
        assertThat(result.exit()).as(result.err()).isZero();
        assertThat(result.out().replaceAll("\\s", ""))
                .isEqualTo(hex("münchen🔒|köln|café.csv|caf") + "e9" + hex("||it's|\\0303 $HOME %s *|end\n|"));
    }

    @Test
    void theProgramGetsManyArgumentsAndTheVariablesThatShellsReserve() throws Exception {
        ChildJvm.Result result = ChildJvm.script(directory, """
                env -i LC_ALL=C.UTF-8 a.b=c OPTIND= SHELLOPTS=errexit $HOLDFAST run --name x memory: -- printenv OPTIND SHELLOPTS
                env -i LC_ALL=C.UTF-8 $HOLDFAST run --name x memory: -- sh -c 'echo $#' sh $(seq -f 'длинноеимяфайладлякопии%g' 12000)
                """);
        assertThat(result.out()).as(result.err()).isEqualTo("\nerrexit\n12000\n");
    }

    private static String hex(String text) {
        return HexFormat.of().formatHex(text.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void theProgramGetsALongArgument() throws Exception {
        Files.writeString(directory.resolve("long"), "é".repeat(50_000));
        ChildJvm.Result result = ChildJvm.script(directory, """
                env -i $HOLDFAST run --name n memory: -- sh -c 'printf %s "$1" | cmp - long' sh "$(cat long)"
                """);
        assertThat(result.exit()).as(result.err()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"A=é", "server.port=80 BASH_FUNC_f%%=é OLDPWD=/gone PWD=/elsewhere SHLVL=7"})
    void theProgramInheritsExactlyTheEnvironment(String variables) throws Exception {
        ChildJvm.Result result =
                ChildJvm.script(directory, "env -i " + variables + " $HOLDFAST run --name n memory: -- env");
        assertThat(result.out().lines().filter(line -> !line.startsWith("HOLDFAST_")))
                .containsExactlyInAnyOrder(variables.split(" ", -1));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            $HOLDFAST run --name "$latin1" memory: -- touch ran                  | --name is not valid UTF-8; convert it
            LC_ALL=C.UTF-8 $HOLDFAST release --yes --name "$latin1" memory:      | --name is not valid UTF-8; convert it
            HOLDFAST_URI="memory://h/$latin1" $HOLDFAST list -                   | HOLDFAST_URI is not valid UTF-8
            $HOLDFAST guarantees 'redis://127.0.0.1:1?tls=true&tls-ca=/é.pem'    | LC_ALL=C.UTF-8
            $HOLDFAST tck --list --report é                                      | LC_ALL=C.UTF-8
            ${HOLDFAST%% *} @arguments                                           | LC_ALL=C.UTF-8
            """)
    void refusesWhatItCannotPassOn(String command, String remedy) throws Exception {
        ChildJvm.Result result = ChildJvm.script(directory, """
                latin1=$(printf 'm\\374nchen')
                echo run --name münchen memory: -- touch ran | cat java-options - >arguments
                env -i\s""" + command);
        assertThat(result.err()).startsWith("holdfast: ").contains(remedy);
        assertThat(result.exit()).isEqualTo(2);
        assertThat(directory.resolve("ran")).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(strings = {"$HOLDFAST guarantees memory://h/é", "HOLDFAST_URI=memory://h/é $HOLDFAST guarantees -"})
    void theUriKeepsItsBytes(String command) throws Exception {
        ChildJvm.Result result = ChildJvm.script(directory, "env -i " + command);
        assertThat(result.out() + result.err()).contains("memory://h/%C3%A9");
    }
}
