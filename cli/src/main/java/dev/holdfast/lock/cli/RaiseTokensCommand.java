package dev.holdfast.lock.cli;

import dev.holdfast.lock.LockClient;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import java.util.function.Function;
import picocli.CommandLine.Command;
import picocli.CommandLine.ExitCode;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code holdfast raise-tokens}, which raises a backend's fencing token counter. */
@Command(
        name = "raise-tokens",
        mixinStandardHelpOptions = true,
        description = {
            "Makes every later fencing token of the URI's namespace greater than N.",
            "Run it after a restore or a change of backend, with the highest token that any resource has seen. The"
                    + " command is idempotent and never lowers a counter. For backends without a counter,"
                    + " docs/operations.md has the recovery steps.",
            "Example: holdfast raise-tokens --above 52000 redis://host"
        },
        exitCodeListHeading = "%nExit codes:%n",
        exitCodeList = {
            "0:later tokens are greater than N",
            "1:the backend has no counter, or the request failed",
            "2:invalid usage, or N is out of range"
        })
final class RaiseTokensCommand implements Callable<Integer> {
    private final PrintWriter out;
    private final PrintWriter err;
    private final Function<String, LockClient> open;

    @Option(names = "--above", required = true, paramLabel = "N", description = "The highest token in use.")
    private long floor;

    @Parameters(paramLabel = "URI", description = UriArgument.DESCRIPTION)
    private String uri = "";

    RaiseTokensCommand(PrintWriter out, PrintWriter err, Function<String, LockClient> open) {
        this.out = out;
        this.err = err;
        this.open = open;
    }

    @Override
    public Integer call() throws InterruptedException {
        if (floor <= 0) {
            throw new IllegalArgumentException("--above must be positive, but is " + floor);
        }
        try (LockClient locks = open.apply(UriArgument.resolve(uri))) {
            locks.raiseTokensAbove(floor);
        } catch (UnsupportedOperationException e) {
            err.println("holdfast: " + e.getMessage());
            err.println("Nothing was changed. Follow the recovery steps for this backend in docs/operations.md.");
            err.flush();
            return ExitCode.SOFTWARE;
        }
        out.println("later tokens are greater than " + floor);
        out.flush();
        return ExitCode.OK;
    }
}
