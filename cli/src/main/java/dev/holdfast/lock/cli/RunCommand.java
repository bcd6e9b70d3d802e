package dev.holdfast.lock.cli;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.cli.process.Shell;
import dev.holdfast.lock.cli.process.ShutdownGuard;
import dev.holdfast.lock.cli.process.Supervisor;
import dev.holdfast.lock.cli.text.NativeText;
import dev.holdfast.lock.cli.text.Text;
import dev.holdfast.lock.internal.hooks.Listing;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ExitCode;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Implements {@code holdfast run}, which runs a program while holding a lock. */
@Command(
        name = "run",
        mixinStandardHelpOptions = true,
        description = {
            "Runs a program while holding a lock, and releases the lock when the program exits.",
            "The program's environment contains HOLDFAST_NAME, HOLDFAST_LEASE (the owner ID) and, if the backend has"
                    + " fencing tokens, HOLDFAST_TOKEN. Have the protected resource check the token: no lock can stop"
                    + " a paused program from writing late.",
            "With --permits, HOLDFAST_PERMIT is the permit's number, from 0, and HOLDFAST_NAME is the permit's lock.",
            "The program's process group gets SIGTERM, and SIGKILL after the grace period, when renewals fail, when the"
                    + " lease is lost, when the program exits with 124 as timeout(1) does, or when this command gets"
                    + " SIGTERM, SIGINT or SIGHUP. SIGKILL is sent before the lease can expire, even if that shortens"
                    + " the grace period.",
            "If this command gets SIGKILL, the program gets SIGKILL at once. If it gets SIGSTOP, the lease is not renewed"
                    + " and the program keeps running. The program has no controlling terminal, so it cannot prompt for a password.",
            "Example: holdfast run --name nightly --wait 5s redis://host -- ./job.sh --all"
        },
        exitCodeListHeading = "%nExit codes (otherwise the program's own, or 128 + n if signal n ended it):%n",
        exitCodeList = {
            "2:invalid usage or configuration, or the servers do not meet --require or do not support --shared",
            "120:the lease was lost, or about to expire, while the program ran",
            "121:the lock was busy for the whole wait (see --busy-code)",
            "122:the servers are unavailable",
            "123:the servers refused the request",
            "126:the program is not executable",
            "127:the program was not found"
        })
final class RunCommand implements Callable<Integer> {
    static final String PROGRAM = "-- PROGRAM ARGUMENT";

    // The codes of this command lie below those that shells use. The code for busy is configurable, as in flock(1).
    static final int LOST = 120;
    static final int BUSY = 121;
    static final int UNAVAILABLE = 122;
    static final int REFUSED = 123;

    /** A placeholder: a JVM that is shutting down exits with the code of the signal that it got. */
    private static final int TERMINATED = 128 + 15;

    private static final int MAX_NAMED_READERS = 5;

    private static final Duration MAX_TIME = Duration.ofDays(365);
    private static final DurationArgument WAIT =
            new DurationArgument("--wait", Duration.ofSeconds(10), Duration.ZERO, MAX_TIME);
    private static final DurationArgument LEASE =
            new DurationArgument("--lease", Duration.ofSeconds(30), Duration.ofMillis(1), LockRequest.MAX_LEASE);
    private static final DurationArgument GRACE =
            new DurationArgument("--grace", Duration.ofSeconds(2), Duration.ZERO, MAX_TIME);
    private static final DurationArgument HOLD_AT_LEAST =
            new DurationArgument("--hold-at-least", Duration.ZERO, Duration.ZERO, MAX_TIME);

    private final PrintWriter err;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--name",
            required = true,
            paramLabel = "NAME",
            preprocessor = LiteralValue.class,
            description = "The lock name.")
    private String name = "";

    @Option(
            names = "--shared",
            description = "Hold the lock as a reader: together with other readers, but never with a writer, which is"
                    + " any holder without --shared.")
    private boolean shared;

    @Option(
            names = "--permits",
            paramLabel = "N",
            description = "Take one of N permits, so that up to N programs run at once (1 to " + LockRequest.MAX_PERMITS
                    + ").")
    private @Nullable Integer permits;

    @Option(
            names = "--label",
            paramLabel = "TEXT",
            preprocessor = LiteralValue.class,
            description = "The holder's label, which list shows: up to 30 characters of A-Z a-z 0-9 . _ - (default: the"
                    + " URI's option label, or else auto, which is HOST.PID).")
    private @Nullable String label;

    @Option(
            names = "--busy-code",
            paramLabel = "CODE",
            defaultValue = "" + BUSY,
            description = "The exit code if the lock is busy for the whole wait (default ${DEFAULT-VALUE})."
                    + " With 0, a busy lock prints no message.")
    private int busyCode = BUSY;

    @Option(
            names = "--require",
            paramLabel = "WORDS",
            defaultValue = "",
            description = "The required guarantees, such as correctness,survives:progress:node-loss.")
    private String require = "";

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            description =
                    "How long to wait for the lock, such as 0ms, 0.5s, 1m30s or PT1H (default 10s, or 0s with --hold-at-least).")
    private @Nullable String wait;

    @Option(
            names = "--lease",
            paramLabel = "TIME",
            description = "The lease, which is renewed while the program runs (default 30s, or the backend's maximum).")
    private @Nullable String lease;

    @Option(
            names = "--grace",
            paramLabel = "TIME",
            description = "The time between SIGTERM and SIGKILL (default 2s). When renewals fail, the program gets at"
                    + " most a third of the lease.")
    private @Nullable String grace;

    @Option(
            names = "--hold-at-least",
            paramLabel = "TIME",
            description = "The minimum time to hold the lock (default 0ms), so that machines with different clocks do"
                    + " not each run a short job. The command waits that long unless a signal ends it or the program.")
    private @Nullable String holdAtLeast;

    @Parameters(index = "0", paramLabel = "URI", description = UriArgument.DESCRIPTION)
    private String uri = "";

    @Parameters(index = "1..*", arity = "1..*", paramLabel = PROGRAM, description = "The program and its arguments.")
    private List<String> command = List.of();

    RunCommand(PrintWriter err) {
        this.err = err;
    }

    /** Returns whether a program begins before any {@code --}, so that its options were parsed as this command's. */
    boolean hasUnseparatedProgram(List<String> arguments) {
        // If a script's URI variable is empty, the program is parsed as the URI.
        boolean uriIsProgram = !(uri.isEmpty() || uri.equals("-") || uri.contains(":"));
        int separated = arguments.contains("--") ? arguments.size() - arguments.indexOf("--") - 1 : 0;
        return command.size() + (uriIsProgram ? 1 : 0) > separated;
    }

    @Override
    public Integer call() throws InterruptedException {
        LockRequest request;
        Duration gracePeriod;
        Duration minimumHold;
        Require[] requirements;
        try {
            minimumHold = HOLD_AT_LEAST.parse(holdAtLeast);
            // The default wait would outlast a short minimum, and repeat the job.
            request = LockRequest.of(name)
                    .waitUpTo(wait == null && !minimumHold.isZero() ? Duration.ZERO : WAIT.parse(wait));
            request = lease == null ? request : request.lease(LEASE.parse(lease));
            request = permits == null ? request : request.permits(permits);
            request = label == null ? request : request.label(label);
            gracePeriod = GRACE.parse(grace);
            request = shared ? asReader(request, minimumHold) : request;
            requirements = Require.parse(require).toArray(Require[]::new);
            if (!Shell.exists()) {
                NativeText.requireProcessArgument("--name", name);
                command.forEach(word -> NativeText.requireProcessArgument("the program or one of its arguments", word));
            }
        } catch (LockConfigurationException e) {
            throw new ParameterException(spec.commandLine(), String.join("; ", e.problems()));
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), String.valueOf(e.getMessage()));
        }
        try {
            LockOptions options = LockOptions.parse(UriArgument.resolve(uri));
            return acquireAndRun(LockProviders.open(options, requirements), request, gracePeriod, minimumHold);
        } catch (LockConfigurationException | IllegalArgumentException | UnsupportedOperationException e) {
            return fail(ExitCode.USAGE, e.getMessage());
        } catch (LockUnavailableException e) {
            return fail(UNAVAILABLE, e.getMessage());
        } catch (LockRefusedException e) {
            return fail(REFUSED, e.getMessage());
        }
    }

    private LockRequest asReader(LockRequest request, Duration minimumHold) {
        if (permits != null) {
            throw new IllegalArgumentException("--shared admits any number of readers; remove --permits");
        }
        if (!minimumHold.isZero()) {
            throw new IllegalArgumentException("--hold-at-least would not keep other readers out; remove --shared");
        }
        return request.shared();
    }

    private int acquireAndRun(LockClient locks, LockRequest request, Duration gracePeriod, Duration minimumHold)
            throws InterruptedException {
        ShutdownGuard guard = new ShutdownGuard(locks);
        try (guard) {
            Optional<Lease> granted = locks.tryAcquire(request);
            if (!guard.endWait()) {
                granted.ifPresent(Lease::close);
                return TERMINATED;
            }
            if (granted.isPresent()) {
                return run(granted.get(), gracePeriod, minimumHold);
            }
            return busyCode == ExitCode.OK ? ExitCode.OK : fail(busyCode, busyMessage(locks));
        } catch (IllegalStateException e) {
            if (guard.isShuttingDown()) {
                return TERMINATED;
            }
            throw e;
        }
    }

    private String busyMessage(LockClient locks) throws InterruptedException {
        if (permits != null && permits > 1) {
            return "all " + permits + " permits of " + quoted(name) + " were held by others for the whole wait";
        }
        String message = "lock " + quoted(name) + (shared ? " was held or awaited by a writer" : " was held by others")
                + " for the whole wait";
        try {
            return ListCommand.inspect(locks, name)
                    .flatMap(RunCommand::describeHolders)
                    .map(holders -> message + "; " + Text.printable(holders))
                    .orElse(message);
        } catch (LockException e) {
            // The exit code must say "busy" even if the user may not inspect locks or the servers have just failed.
            return message;
        }
    }

    private static Optional<String> describeHolders(Listing lock) {
        if (!lock.isShared()) {
            return lock.status().holder().flatMap(LockStatus.Holder::label).map(label -> "its holder is now " + label);
        }
        List<String> readers = lock.holders().stream()
                .limit(MAX_NAMED_READERS)
                .map(reader -> reader.label().orElse(reader.id()))
                .toList();
        return Optional.of("it now has " + ListingFormat.readerCount(lock) + ": " + String.join(", ", readers)
                + (readers.size() < lock.holders().size() ? ", ..." : ""));
    }

    private int run(Lease held, Duration gracePeriod, Duration minimumHold) throws InterruptedException {
        String subject = "the lease of " + quoted(held.name()) + " ";
        String ownLabel = new LockStatus.Holder(held.id(), OptionalLong.empty(), Optional.empty())
                .label()
                .map(text -> " (label " + text + ")")
                .orElse("");
        try {
            return new Supervisor(held, gracePeriod, problem -> report(subject + problem + ownLabel))
                    .run(command, minimumHold)
                    .orElse(LOST);
        } catch (AccessDeniedException e) {
            return fail(Shell.NOT_EXECUTABLE, program() + " is not executable");
        } catch (IOException e) {
            // The exception's own message can repeat the program, and that of its cause does not.
            String cause = e instanceof NoSuchFileException
                    ? ""
                    : ": "
                            + Text.safe(String.valueOf(
                                    Objects.requireNonNullElse(e.getCause(), e).getMessage()));
            return fail(Shell.NOT_FOUND, program() + " was not found or cannot be started" + cause);
        }
    }

    /** Names the program, unless it precedes {@code --} and so may be the rest of a URI that has a space. */
    private String program() {
        List<String> typed = spec.commandLine().getParseResult().originalArgs();
        boolean stray = typed.size() - typed.indexOf("--") <= command.size();
        return stray ? "the program, which is the argument after the URI," : Text.safe(command.get(0));
    }

    private static String quoted(String lock) {
        return '"' + Text.printable(lock) + '"';
    }

    private int fail(int code, @Nullable String message) {
        report(message);
        return code;
    }

    private void report(@Nullable String message) {
        err.println("holdfast: " + message);
        err.flush();
    }
}
