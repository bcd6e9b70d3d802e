package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileObject;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that every exported type and member of the published modules has Javadoc. The compiler validates it. */
@Tag("full")
class JavadocIT {
    @TempDir
    private Path folder;

    @Test
    void exportedMembersHaveJavadoc() throws Exception {
        List<Path> sources = new ArrayList<>();
        Stream<Path> integrations =
                Stream.of("integrations/jdbc", "integrations/micrometer").map(Markdown.ROOT::resolve);
        try (Stream<Path> topLevel = Files.list(Markdown.ROOT)) {
            for (Path module : Stream.concat(topLevel, integrations).toList()) {
                Path main = module.resolve("src/main/java");
                if (Files.isDirectory(main) && !List.of("cli", "examples").contains(Markdown.name(module))) {
                    try (Stream<Path> files = Files.walk(main)) {
                        files.filter(file -> file.toString().endsWith(".java") && !file.endsWith("module-info.java"))
                                .forEach(sources::add);
                    }
                }
            }
        }
        assertThat(sources).hasSizeGreaterThan(150);
        assertThat(withoutComment(sources)).isEmpty();
    }

    @Test
    void detectsMissingJavadoc() throws Exception {
        Path source = Files.writeString(
                folder.resolve("Bare.java"), "/** Has one. */ public class Bare { public void bare() {} }");
        assertThat(withoutComment(List.of(source))).anyMatch(line -> line.contains("Bare.java:1"));
    }

    private List<String> withoutComment(List<Path> sources) throws Exception {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        DiagnosticCollector<JavaFileObject> diagnostics = new DiagnosticCollector<>();
        List<String> options = List.of(
                "-d",
                folder.toString(),
                "-cp",
                System.getProperty("java.class.path"),
                "-proc:none",
                "-Xdoclint:missing/protected",
                "-Xmaxwarns",
                "10000");
        try (StandardJavaFileManager files = compiler.getStandardFileManager(null, Locale.ROOT, null)) {
            assertThat(compiler.getTask(
                                    null, files, diagnostics, options, null, files.getJavaFileObjectsFromPaths(sources))
                            .call())
                    .as("%s", diagnostics.getDiagnostics())
                    .isTrue();
        }
        return diagnostics.getDiagnostics().stream()
                .filter(each -> each.getMessage(Locale.ROOT).contains("no comment"))
                .map(each -> {
                    JavaFileObject source = each.getSource();
                    return (source == null ? "?" : source.getName()) + ":" + each.getLineNumber();
                })
                .filter(location -> !location.replace('\\', '/').contains("/internal/"))
                .toList();
    }
}
