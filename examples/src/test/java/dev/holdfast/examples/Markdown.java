package dev.holdfast.examples;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Finds the project's Markdown pages and their code blocks. */
final class Markdown {
    static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

    private Markdown() {}

    /** A fenced block. */
    record Block(String page, int line, String language, String text) {
        @Override
        public String toString() {
            return page + ":" + line;
        }
    }

    /** Returns the pages in the root, in modules and under {@code docs}. */
    static List<Path> pages() {
        return files(".md", 3);
    }

    /** Returns the project's files with this extension, down to this many levels of directories. */
    static List<Path> files(String extension, int depth) {
        return filesIn(ROOT, extension, depth).stream().sorted().toList();
    }

    /** Stays out of the directories in which Git or the parallel build of another module deletes files. */
    private static List<Path> filesIn(Path directory, String extension, int depth) {
        List<Path> found = new ArrayList<>();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                if (file.toString().endsWith(extension)) {
                    found.add(file);
                } else if (depth > 1 && Files.isDirectory(file) && !file.endsWith("target") && !file.endsWith(".git")) {
                    found.addAll(filesIn(file, extension, depth - 1));
                }
            }
            return found;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static Stream<Block> blocks() {
        return pages().stream().flatMap(page -> blocks(page).stream());
    }

    static List<Block> blocks(Path page) {
        List<Block> blocks = new ArrayList<>();
        List<String> lines = text(page).lines().toList();
        for (int i = 0; i < lines.size(); i++) {
            String fence = lines.get(i).strip();
            if (fence.startsWith("```")) {
                int begin = i + 1;
                StringBuilder text = new StringBuilder();
                for (i++; !lines.get(i).strip().equals("```"); i++) {
                    text.append(lines.get(i)).append('\n');
                }
                blocks.add(new Block(
                        name(page), begin, fence.substring(3), text.toString().stripIndent()));
            }
        }
        return blocks;
    }

    static String text(Path page) {
        try {
            return Files.readString(page);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static String name(Path page) {
        return ROOT.relativize(page).toString().replace(File.separatorChar, '/');
    }
}
