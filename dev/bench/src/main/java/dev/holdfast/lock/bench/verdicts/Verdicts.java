package dev.holdfast.lock.bench.verdicts;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import java.util.function.Function;

/** The main class of {@code dev/bench/verdicts}. Tests each lock in a JVM of its own, and then writes the tables. */
public final class Verdicts {
    private static final Path TARGET = Path.of("dev/bench/target");
    private static final Path REPORTS = TARGET.resolve("verdicts");
    private static final Path PAGE = Path.of("docs/verdicts.md");

    private Verdicts() {}

    /** Takes {@code [--parallel N] [LOCK...]}. A lock that fails the TCK is a result, and does not fail the command. */
    public static void main(String[] args) throws Exception {
        List<String> names = List.of(args);
        int parallel = 2;
        List<Subject> subjects;
        try {
            if (names.size() >= 2
                    && names.get(0).equals("--parallel")
                    && names.get(1).matches("[1-9]\\d?")) {
                parallel = Integer.parseInt(names.get(1));
                names = names.subList(2, names.size());
            }
            subjects = names.isEmpty()
                    ? Subject.ALL
                    : names.stream().distinct().map(Subject::named).toList();
        } catch (IllegalArgumentException e) {
            System.err.println(e.getMessage() + "\nUsage: dev/bench/verdicts [--parallel N] [LOCK...]");
            System.exit(2);
            return;
        }
        boolean reported = runAll(subjects, parallel);
        publish(Subject.ON_ONE_SERVER, VerdictTable::toString, VerdictTable::insertInto);
        publish(Subject.ON_CLUSTER, VerdictTable::clusters, VerdictTable::insertClustersInto);
        publish(Subject.ON_SENTINEL, VerdictTable::failovers, VerdictTable::insertFailoversInto);
        System.out.println("Reports: " + REPORTS.resolve("index.html"));
        System.exit(reported ? 0 : 1);
    }

    /** Prints the table of the locks that have a report, and updates the page if all of them have one. */
    private static void publish(
            List<Subject> subjects,
            Function<VerdictTable, String> format,
            BiFunction<VerdictTable, String, String> insert)
            throws IOException {
        List<VerdictTable.Row> rows = new ArrayList<>();
        for (Subject subject : subjects) {
            publishedRow(subject, TARGET).ifPresent(rows::add);
        }
        VerdictTable table = new VerdictTable(rows);
        if (!rows.isEmpty()) {
            System.out.println("\n" + format.apply(table));
        }
        if (rows.size() == subjects.size()) {
            Files.writeString(PAGE, insert.apply(table, Files.readString(PAGE)));
            System.out.println("Updated " + PAGE);
        }
    }

    /** Returns the lock's row with its reproduced violations, or empty if a report is missing. */
    static Optional<VerdictTable.Row> publishedRow(Subject subject, Path target) throws IOException {
        Subject underReset = subject.equals(Subject.REDISSON_WATCHDOG) ? Subject.REDISSON_RESET : subject;
        if (!Files.exists(report(subject, target)) || !Files.exists(report(underReset, target))) {
            return Optional.empty();
        }
        VerdictTable.Row row = VerdictTable.Row.of(subject, Files.readString(report(subject, target)));
        VerdictTable.Row reset = VerdictTable.Row.of(underReset, Files.readString(report(underReset, target)));
        row.cells().put("connection reset", reset.cells().get("connection reset"));
        Violations.of(subject).forEach(condition -> row.cells().put(condition, VerdictTable.FAILED));
        return Optional.of(row);
    }

    /** Returns whether each run wrote a report. */
    private static boolean runAll(List<Subject> subjects, int parallel)
            throws InterruptedException, ExecutionException {
        ExecutorService threads = Executors.newFixedThreadPool(parallel);
        try {
            boolean reported = true;
            for (Future<Boolean> run : threads.invokeAll(subjects.stream()
                    .<Callable<Boolean>>map(subject -> () -> run(subject, TARGET))
                    .toList())) {
                reported &= run.get();
            }
            return reported;
        } finally {
            threads.shutdownNow();
        }
    }

    static Path report(Subject subject, Path target) {
        // The TCK keeps the report of selected checks apart.
        String directory = Subject.ON_SENTINEL.contains(subject) || subject.equals(Subject.REDISSON_RESET)
                ? "verdicts/partial"
                : "verdicts";
        return target.resolve(directory).resolve(subject.name() + ".json");
    }

    /** Runs the TCK on one lock, and returns whether the run wrote a report. */
    static boolean run(Subject subject, Path target) throws IOException, InterruptedException {
        Path report = report(subject, target);
        Path directory = Files.createDirectories(target.resolve("verdicts"));
        Path output = directory.resolve(subject.name() + ".txt");
        Files.deleteIfExists(report);
        List<String> command = subject.jvm(target);
        command.addAll(List.of("-Dholdfast.report.dir=" + directory, Subject.class.getName(), subject.name()));
        System.out.println("Testing " + subject.name());
        Process jvm = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            jvm.waitFor();
        } finally {
            jvm.destroy();
        }
        boolean reported = Files.exists(report);
        System.out.println(subject.name() + (reported ? " has finished" : " could not be tested") + "; see " + output);
        return reported;
    }
}
