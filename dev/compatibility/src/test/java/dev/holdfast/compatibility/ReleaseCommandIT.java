package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.xpath.XPathFactory;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.w3c.dom.Document;

/** Runs {@code ./release} on a commit of the current sources, with a throwaway key. */
@Tag("full")
class ReleaseCommandIT {
    private static final String PROJECT_URL = "https://example.invalid/home?a=1&b=2";
    private static final String SCM_URL = "https://example.invalid/locks.git";
    private static final String DEVELOPER = "R&D <Zürich> \"$HOME\" \\1|";

    @TempDir
    private Path work;

    private record Result(int exitCode, String output) {}

    private Result shell(String script) throws IOException, InterruptedException {
        Path log = work.resolve("log");
        ProcessBuilder builder = new ProcessBuilder("bash", "-euo", "pipefail", "-c", script)
                .directory(work.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile());
        builder.environment().put("ROOT", Path.of("../..").toAbsolutePath().toString());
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
        // A file keeps the non-ASCII name intact in any locale.
        Files.writeString(
                work.resolve("release"),
                "clone/release \"$@\" --project-url '%s' --scm-url '%s' --developer '%s'"
                        .formatted(PROJECT_URL, SCM_URL, DEVELOPER));
        assertThat(succeeds("bash release 1.2.3 \"file://$PWD/first\" throwaway"))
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
                TMPDIR="$PWD/with space" TZ=Asia/Tokyo bash release 1.2.3 "file://$PWD/second" throwaway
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
            if (name.endsWith(".jar")) {
                assertHasLicence(file);
            } else if (name.endsWith(".pom")) {
                assertHasCentralMetadata(file);
            }
            succeeds("gpg --verify 'first/%1$s.asc' 'first/%1$s'".formatted(first.relativize(file)));
        }
        assertThat(succeeds("git -C clone status --porcelain --ignored")).isEmpty();
    }

    private static void assertHasLicence(Path jar) throws IOException {
        String entry = jar.toString().endsWith("-all.jar") ? "META-INF/licenses/LICENSE" : "META-INF/LICENSE";
        try (FileSystem contents = FileSystems.newFileSystem(jar)) {
            assertThat(contents.getPath(entry)).as("%s", jar).hasSameBinaryContentAs(Path.of("../../LICENSE"));
        }
    }

    private static void assertHasCentralMetadata(Path pom) throws Exception {
        assertThat(text(pom, "name")).as("%s", pom).startsWith("Holdfast");
        assertThat(text(pom, "description")).as("%s", pom).isNotBlank();
        assertThat(text(pom, "licenses/license/name")).as("%s", pom).isEqualTo("Apache-2.0");
        assertThat(text(pom, "url")).as("%s", pom).isEqualTo(PROJECT_URL);
        assertThat(text(pom, "scm/url")).as("%s", pom).isEqualTo(SCM_URL);
        assertThat(text(pom, "scm/connection")).as("%s", pom).isEqualTo("scm:git:" + SCM_URL);
        assertThat(text(pom, "developers/developer/name")).as("%s", pom).isEqualTo(DEVELOPER);
    }

    private static String text(Path pom, String element) throws Exception {
        Document document =
                DocumentBuilderFactory.newInstance().newDocumentBuilder().parse(pom.toFile());
        return XPathFactory.newInstance().newXPath().evaluate("/project/" + element, document);
    }

    @Test
    void withoutOptionsThePomsGetOnlyTheVersion() throws Exception {
        // The stand-in for Maven keeps the POM that a build would read.
        succeeds("""
                mkdir bin
                printf '#!/bin/sh\\ncp bom/pom.xml "$KEPT"\\n' >bin/mvn
                chmod +x bin/mvn
                KEPT="$PWD/kept.xml" PATH="$PWD/bin:$PATH" clone/release 1.2.3 "file://$PWD/out" throwaway
                """);

        Path source = Path.of("../../bom/pom.xml");
        assertThat(work.resolve("kept.xml"))
                .hasContent(Files.readString(source).replace(text(source, "parent/version"), "1.2.3"));
    }

    @Test
    void badInputIsRefusedBeforeTheBuild() throws Exception {
        assertRefused("1.0-SNAPSHOT \"file://$PWD/out\" throwaway", "must not be a snapshot");
        assertRefused("'1|2' \"file://$PWD/out\" throwaway", "must look like");
        assertRefused("1.0 out throwaway", "must be a URL");
        assertRefused("1.0 https://me:hunter2@example.invalid/ no-such-key", "settings.xml");
        assertRefused("1.0 \"file://$PWD/out\" no-such-key", "no secret key");
        assertRefused("MAVEN_GPG_PASSPHRASE=hunter2", "1.0 \"file://$PWD/out\" throwaway", "cannot sign");
        String valid = "1.0 \"file://$PWD/out\" throwaway ";
        assertRefused(valid + "--unknown hunter2", "Usage");
        assertRefused(valid + "--developer", "needs a value");
        assertRefused(valid + "--developer team", "all three");
        assertRefused(valid + "--developer '${env.HOME}'", "must not contain ${");
        assertRefused(valid + "--developer $'a\\nb'", "control character");
        assertRefused(valid + "--project-url example.invalid", "must start with https://");
        assertRefused(valid + "--scm-url https://me:hunter2@example.invalid/", "neither a login");
        succeeds("mkdir bin && echo 'echo Apache Maven 4.0.0' >bin/mvn && chmod +x bin/mvn");
        assertRefused("PATH=\"$PWD/bin:$PATH\"", valid, "needs Maven 3");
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
