package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import javax.tools.ToolProvider;

/** Compiles the manual's samples into a folder, and runs them. */
record Recipes(Path folder) {
    static final String CLASS_PATH = System.getProperty("java.class.path");

    static String sample(String page, String marker) {
        return Markdown.blocks(Markdown.ROOT.resolve("docs/" + page)).stream()
                .map(Markdown.Block::text)
                .filter(text -> text.contains(marker))
                .findFirst()
                .orElseThrow();
    }

    /**
     * Runs the statements on each client in turn, with {@code work} as the method {@code report()}. Returns how often
     * they called {@code retryLater}.
     */
    int run(String statements, Callable<?> work, LockClient... clients) throws Exception {
        String source = """
                import dev.holdfast.lock.*;
                import java.util.*;
                import static java.time.Duration.*;
                public record Recipe(java.util.concurrent.Callable<?> work) {
                    public static int retries;
                    void retryLater(Exception cause) { retries++; }
                    void report() {
                        try { work.call(); } catch (Exception e) { throw new AssertionError(e); }
                    }
                    public void run(LockClient locks) throws InterruptedException { %s }
                }
                """.formatted(statements);
        try (URLClassLoader loader = compile("Recipe", source)) {
            Class<?> type = loader.loadClass("Recipe");
            Object recipe = type.getConstructor(Callable.class).newInstance(work);
            for (LockClient client : clients) {
                type.getMethod("run", LockClient.class).invoke(recipe, client);
            }
            return type.getField("retries").getInt(null);
        }
    }

    URLClassLoader compile(String name, String source) throws IOException {
        Path file = Files.writeString(folder.resolve(name + ".java"), source);
        int exit = ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, "-proc:none", "-cp", CLASS_PATH, "-d", folder.toString(), file.toString());
        assertThat(exit).as("javac's exit code for%n%s", source).isZero();
        return new URLClassLoader(new URL[] {folder.toUri().toURL()}, Recipes.class.getClassLoader());
    }
}
