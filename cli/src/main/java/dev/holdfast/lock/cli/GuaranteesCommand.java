package dev.holdfast.lock.cli;

import dev.holdfast.lock.GuaranteeTable;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code holdfast guarantees}, which prints the declared or the effective guarantees. */
@Command(
        name = "guarantees",
        mixinStandardHelpOptions = true,
        description = {
            "Prints the guarantees that the providers on the class path declare. With a URI, prints the effective"
                    + " guarantees of those servers and the reasons for them.",
            "Each cell is yes, no, or n/a if the fault cannot affect that property on that backend."
        })
final class GuaranteesCommand implements Callable<Integer> {
    private static final List<String> LEGEND = List.of(
            "n/a: the fault cannot affect the property. No provider guarantees anything across data loss or a restore.",
            "A fenced transaction rejects a paused holder's late write on any backend; a token check needs correctness.");

    private final PrintWriter out;

    @Parameters(arity = "0..1", paramLabel = "URI", description = UriArgument.DESCRIPTION)
    private @Nullable String uri;

    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            defaultValue = "text",
            description = "text (default), markdown or json.")
    private Format format = Format.TEXT;

    enum Format {
        TEXT,
        MARKDOWN,
        JSON
    }

    GuaranteesCommand(PrintWriter out) {
        this.out = out;
    }

    @Override
    public Integer call() {
        if (uri == null) {
            show("declared by the providers on the class path", GuaranteeTable.declared(), List.of());
            return 0;
        }
        String resolved = UriArgument.resolve(uri);
        LockOptions options = LockOptions.parse(resolved);
        try (LockClient client = UriArgument.openToInspect(resolved)) {
            show("effective at " + options, client.explanation(), List.of("* differs from the declared guarantee"));
        }
        return 0;
    }

    private void show(String title, GuaranteeTable table, List<String> legend) {
        List<String> notes = new ArrayList<>(table.notes());
        notes.addAll(legend);
        notes.addAll(LEGEND);
        switch (format) {
            case JSON -> out.println(table.json());
            case TEXT -> {
                out.println("Guarantees " + title);
                out.println();
                table.text().forEach(out::println);
                out.println();
                notes.forEach(out::println);
            }
            case MARKDOWN -> {
                out.println("Guarantees " + title);
                out.println();
                table.markdown().forEach(out::println);
                out.println();
                notes.forEach(note -> out.println("- " + note));
            }
        }
        out.flush();
    }
}
