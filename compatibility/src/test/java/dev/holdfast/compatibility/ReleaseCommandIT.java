package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code ./release} on a commit of the current sources, with a throwaway key. */
@Tag("full")
class ReleaseCommandIT {
    @TempDir
    private Path work;

    private record Result(int exitCode, String output) {}

    private Result shell(String script) throws IOException, InterruptedException {
        Path log = work.resolve("log");
        ProcessBuilder builder = new ProcessBuilder("bash", "-euo", "pipefail", "-c", script)
                .directory(work.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile());
        builder.environment().put("ROOT", Path.of("..").toAbsolutePath().toString());
        builder.environment().put("GNUPGHOME", work.resolve("keys").toString());
        builder.environment().put("MAVEN_GPG_PASSPHRASE", "throwaway-passphrase");
        Process process = builder.start();
        try {
            assertThat(process.waitFor(20, TimeUnit.MINUTES)).as(script).isTrue();
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        }
        return new Result(process.exitValue(), Files.readString(log));
    }

    private String succeeds(String script) throws IOException, InterruptedException {
        Result result = shell(script);
        assertThat(result.exitCode()).as(result.output()).isZero();
        return result.output();
    }

    @BeforeEach
    void commitTheSourcesAndCreateAKey() throws Exception {
        succeeds("""
                . "$ROOT/.ci/lib.sh"
                has git || need git git
                has gpg || need GnuPG gnupg
                install_needed
                mkdir -m 700 keys clone
                tar -c -C "$ROOT" --exclude=target --exclude=.git . | tar -x -C clone
                git -C clone init -q && git -C clone add -A && git -C clone clean -qfdX
                git -C clone -c user.name=test -c user.email=test@example.invalid -c commit.gpgsign=false commit -qm test
                gpg --batch --pinentry-mode loopback --passphrase "$MAVEN_GPG_PASSPHRASE" \\
                  --quick-gen-key throwaway ed25519 sign never
                """);
    }

    @Test
    void twoBuildsGiveTheSameSignedFiles() throws Exception {
        assertThat(succeeds("clone/release 1.2.3 \"file://$PWD/first\" throwaway"))
                .doesNotContain("throwaway-passphrase");
        // The second build runs in other surroundings, and the agent has to ask for the passphrase.
        succeeds("""
                cat >pinentry <<END
                #!/bin/sh
                echo OK
                while read -r request; do
                  [ "\\$request" != GETPIN ] || echo "D $MAVEN_GPG_PASSPHRASE"
                  echo OK
                done
                END
                chmod +x pinentry
                echo "pinentry-program $PWD/pinentry" >keys/gpg-agent.conf
                gpgconf --reload gpg-agent
                unset MAVEN_GPG_PASSPHRASE
                mkdir 'with space'
                umask 077
                TMPDIR="$PWD/with space" TZ=Asia/Tokyo clone/release 1.2.3 "file://$PWD/second" throwaway
                """);

        Path first = work.resolve("first");
        List<Path> files;
        try (Stream<Path> all = Files.walk(first)) {
            files = all.filter(file -> file.toString().matches(".*\\.(jar|pom|module|json)"))
                    .toList();
        }
        assertThat(files)
                .map(file -> file.getFileName().toString())
                .contains("holdfast-bom-1.2.3.pom", "holdfast-lock-api-1.2.3.module", "holdfast-cli-1.2.3-all.jar");
        for (Path file : files) {
            String name = file.getFileName().toString();
            assertThat(file).hasSameBinaryContentAs(work.resolve("second").resolve(first.relativize(file)));
            if (name.endsWith("-1.2.3.jar")) {
                assertThat(file.resolveSibling(name.replace(".jar", "-sources.jar")))
                        .isNotEmptyFile();
                assertThat(file.resolveSibling(name.replace(".jar", "-javadoc.jar")))
                        .isNotEmptyFile();
            } else if (!name.endsWith(".jar")) {
                assertThat(file).content().doesNotContain("SNAPSHOT");
            }
            succeeds("gpg --verify 'first/%1$s.asc' 'first/%1$s'".formatted(first.relativize(file)));
        }
        assertThat(succeeds("git -C clone status --porcelain --ignored")).isEmpty();
    }

    @Test
    void badInputIsRefusedBeforeTheBuild() throws Exception {
        assertRefused("1.0-SNAPSHOT \"file://$PWD/out\" throwaway", "must not be a snapshot");
        assertRefused("'1|2' \"file://$PWD/out\" throwaway", "must look like");
        assertRefused("1.0 out throwaway", "must be a URL");
        assertRefused("1.0 https://me:hunter2@example.invalid/ no-such-key", "settings.xml");
        assertRefused("1.0 \"file://$PWD/out\" no-such-key", "no secret key");
        assertRefused("MAVEN_GPG_PASSPHRASE=hunter2", "1.0 \"file://$PWD/out\" throwaway", "cannot sign");
        succeeds("mkdir -p 'used up/dev/holdfast/holdfast/1.0'");
        assertRefused("1.0 \"file://$PWD/used%20up\" throwaway", "already has version 1.0");
        succeeds("touch clone/Forgotten.java");
        assertRefused("1.0 \"file://$PWD/out\" throwaway", "git status");
        assertThat(work.resolve("out")).doesNotExist();
    }

    private void assertRefused(String arguments, String message) throws Exception {
        assertRefused("", arguments, message);
    }

    private void assertRefused(String variables, String arguments, String message) throws Exception {
        Result result = shell(variables + " clone/release " + arguments);
        assertThat(result.exitCode()).isOne();
        assertThat(result.output()).contains(message).doesNotContain("hunter2", "[INFO]");
    }
}
