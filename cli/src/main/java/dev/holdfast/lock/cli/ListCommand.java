package dev.holdfast.lock.cli;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.cli.text.Text;
import dev.holdfast.lock.internal.hooks.Listing;
import dev.holdfast.lock.internal.hooks.Overview;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code holdfast list}, which shows the holders and the waiters of one lock or of all held locks. */
@Command(
        name = "list",
        mixinStandardHelpOptions = true,
        description = {
            "Shows the holder or the readers, and the waiters of a lock, as far as the backend knows them. Without --name,"
                    + " shows all held locks of the namespace.",
            "Each holder is shown by the ID that 'holdfast release --holder' takes: its owner ID (Lease.id(),"
                    + " HOLDFAST_LEASE) or, for a named lock on MySQL, its connection. Its label follows, which for a named"
                    + " lock is the client's address, and the time at which it asked for the lock.",
            "Without --name, also shows the last run of each cron job of the Spring Boot starter.",
            "Example: holdfast list --name nightly redis://host"
        })
final class ListCommand implements Callable<Integer> {
    private final PrintWriter out;
    private final PrintWriter err;

    @Option(
            names = "--name",
            paramLabel = "NAME",
            preprocessor = LiteralValue.class,
            description = "The lock name (default: all held locks).")
    private @Nullable String name;

    @Option(
            names = "--permits",
            paramLabel = "N",
            description = "Show the N permits of the semaphore NAME, and the lock at which its waiters queue.")
    private @Nullable Integer permits;

    @Option(names = "--format", paramLabel = "FORMAT", defaultValue = "text", description = "text (default) or json.")
    private Format format = Format.TEXT;

    enum Format {
        TEXT,
        JSON
    }

    @Parameters(paramLabel = "URI", description = UriArgument.DESCRIPTION)
    private String uri = "";

    ListCommand(PrintWriter out, PrintWriter err) {
        this.err = err;
        this.out = out;
    }

    @Override
    public Integer call() throws InterruptedException {
        List<String> names = names();
        String resolved = UriArgument.resolve(uri);
        try (LockClient locks = UriArgument.openToInspect(resolved)) {
            Optional<Overview> found = name == null ? listAll(locks) : inspectEach(locks, names);
            if (found.isPresent()) {
                print(found.get(), namespaceOf(resolved));
            } else {
                // Standard output stays empty, so that a JSON consumer does not read the message.
                PrintWriter to = format == Format.JSON ? err : out;
                to.println(
                        name == null
                                ? "this backend cannot list its locks; name one with --name"
                                : "this backend cannot report the holder of a lock");
                to.flush();
            }
            out.flush();
            return found.isPresent() ? 0 : 1;
        }
    }

    /** Returns the locks to show, or an empty list for all held locks. */
    private List<String> names() {
        if (name != null) {
            return permits == null ? List.of(name) : SemaphoreLocks.names(name, permits);
        }
        if (permits != null) {
            throw new IllegalArgumentException("--permits needs --name");
        }
        return List.of();
    }

    private static Optional<Overview> listAll(LockClient locks) throws InterruptedException {
        Optional<List<LockStatus>> held = locks.heldLocks();
        return held.isEmpty() ? Optional.empty() : Optional.of(Overview.ofAll(held.get(), locks::sharedHolders));
    }

    private static Optional<Overview> inspectEach(LockClient locks, List<String> names) throws InterruptedException {
        List<Listing> found = new ArrayList<>();
        for (String lock : names) {
            inspect(locks, lock).ifPresent(found::add);
        }
        return found.isEmpty() ? Optional.empty() : Optional.of(Overview.of(found));
    }

    /** Inspects a lock and its readers. Returns empty if the backend cannot do that. */
    static Optional<Listing> inspect(LockClient locks, String name) throws InterruptedException {
        Optional<LockStatus> status = locks.inspect(name);
        return status.isEmpty() ? Optional.empty() : Optional.of(Listing.of(status.get(), locks::sharedHolders));
    }

    private static String namespaceOf(String uri) {
        return Text.printable(
                LockOptions.parse(uri).option(LockOptions.NAMESPACE.name()).orElse(LockOptions.NAMESPACE.fallback()));
    }

    private void print(Overview found, String namespace) {
        if (format == Format.JSON) {
            out.println(ListingFormat.json(found.toMap()));
            return;
        }
        for (Listing lock : found.locks()) {
            if (name == null || permits != null) {
                out.println("lock:    " + Text.printable(lock.status().name()));
            }
            ListingFormat.lines(lock).forEach(out::println);
        }
        if (found.locks().isEmpty()) {
            out.println("no lock is held in namespace " + namespace);
        } else if (found.locks().stream().allMatch(lock -> lock.holders().isEmpty())) {
            // Scripts read the lines on standard output.
            err.println("holdfast: no holder was found in namespace " + namespace);
            err.flush();
        }
        found.lastRuns().orElse(List.of()).forEach(run -> out.println(ListingFormat.line(run)));
    }
}
