package dev.holdfast.lock.cli;

import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.cli.demo.DemoException;
import dev.holdfast.lock.cli.text.LibraryLog;
import dev.holdfast.lock.cli.text.NativeText;
import dev.holdfast.lock.cli.text.Text;
import dev.holdfast.lock.cli.text.Version;
import java.io.OutputStream;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/** The entry point of the {@code holdfast} command, which registers the subcommands and reports their failures. */
@Command(
        name = "holdfast",
        mixinStandardHelpOptions = true,
        versionProvider = Version.class,
        description = "Runs programs under distributed locks, inspects locks, and shows what each backend guarantees.",
        synopsisSubcommandLabel = "COMMAND",
        exitCodeListHeading = "%nExit codes:%n",
        exitCodeList = {"0:success", "1:failure", "2:invalid usage"})
public final class Holdfast {
    @Option(
            names = "--stacktrace",
            scope = ScopeType.INHERIT,
            description = "Show the stack trace of a failure, and the library's log.")
    private boolean stacktrace;

    private final ProviderPath providers = new ProviderPath();

    private Holdfast() {}

    /** Runs the command and exits the JVM. */
    public static void main(String[] args) {
        LibraryLog.initialize();
        LibraryLog.printOptionWarnings(writer(System.err));
        System.exit(commandLine(writer(System.out), writer(System.err)).execute(NativeText.arguments(args)));
    }

    /** Returns the command, writing to the given streams. */
    static CommandLine commandLine(PrintWriter out, PrintWriter err) {
        Holdfast top = new Holdfast();
        return new CommandLine(top)
                .addSubcommand(top.withProviders(new GuaranteesCommand(out)))
                .addSubcommand(top.withProviders(new DemoCommand(out, top.providers)))
                .addSubcommand(top.withProviders(new RunCommand(err)))
                .addSubcommand(top.withProviders(new ListCommand(out, err)))
                .addSubcommand(top.withProviders(new ReleaseCommand(System.in, out, UriArgument::openToInspect)))
                .addSubcommand(top.withProviders(new RaiseTokensCommand(out, err, LockProviders::open)))
                .addSubcommand(top.withProviders(new TckCommand(top.providers)))
                .addSubcommand(new CommandLine.HelpCommand())
                .addSubcommand(new VersionCommand())
                .setOut(out)
                .setErr(err)
                .setCaseInsensitiveEnumValuesAllowed(true)
                // An argument such as @data.json belongs to the program that "run" starts.
                .setExpandAtFiles(false)
                .setExecutionStrategy(top::execute)
                .setExecutionExceptionHandler((e, command, parsed) -> top.reportFailure(e, err))
                .setParameterExceptionHandler((e, args) -> {
                    err.println("holdfast: " + describe(e, List.of(args)));
                    err.println("Try '" + e.getCommandLine().getCommandSpec().qualifiedName() + " --help'.");
                    err.flush();
                    return CommandLine.ExitCode.USAGE;
                });
    }

    private CommandLine withProviders(Object command) {
        return new CommandLine(command).addMixin("providers", providers);
    }

    private static String describe(ParameterException e, List<String> arguments) {
        if (String.valueOf(e.getMessage()).startsWith("Unknown subcommand")) {
            return "the argument of help is not a command.";
        }
        return e instanceof UnmatchedArgumentException stray
                        && !stray.getUnmatched().isEmpty()
                ? StrayArgument.describe(stray, arguments)
                : Text.safe(String.valueOf(e.getMessage()));
    }

    private int execute(ParseResult parsed) {
        LibraryLog.setEnabled(stacktrace);
        boolean helpRequested = false;
        for (ParseResult command = parsed; command != null; command = command.subcommand()) {
            helpRequested |= command.isUsageHelpRequested() || command.isVersionHelpRequested();
            // Otherwise "run ... df -h" would print the help, run nothing and report success.
            if (helpRequested
                    && command.commandSpec().userObject() instanceof RunCommand run
                    && run.hasUnseparatedProgram(parsed.originalArgs())) {
                throw new ParameterException(
                        command.commandSpec().commandLine(),
                        "-h, --help, -V and --version cannot be combined with a program. "
                                + StrayArgument.SEPARATOR_HINT);
            }
            command.commandSpec().args().forEach(Holdfast::checkEncoding);
        }
        try {
            if (!helpRequested) {
                providers.install();
            }
        } catch (IllegalArgumentException e) {
            List<CommandLine> commands = parsed.asCommandLineList();
            throw new ParameterException(commands.get(commands.size() - 1), String.valueOf(e.getMessage()));
        }
        return new CommandLine.RunLast().execute(parsed);
    }

    /** Refuses a value that could select another lock than its bytes do. Only a program's arguments need not be text. */
    private static void checkEncoding(ArgSpec argument) {
        String value = Objects.toString(argument.getValue(), "");
        try {
            if (argument.paramLabel().equals(RunCommand.PROGRAM)) {
                NativeText.requireBytes("the program or one of its arguments", value);
            } else {
                NativeText.requireText(
                        argument instanceof OptionSpec option ? option.longestName() : argument.paramLabel(), value);
            }
        } catch (IllegalArgumentException e) {
            throw new ParameterException(argument.command().commandLine(), String.valueOf(e.getMessage()));
        }
    }

    private int reportFailure(Exception e, PrintWriter err) {
        if (e instanceof LockException || e instanceof DemoException) {
            err.println("holdfast: " + e.getMessage());
        } else if (e instanceof InterruptedException) {
            err.println("holdfast: interrupted");
        } else if (e instanceof IllegalArgumentException) {
            // An invalid lock name, duration or token.
            err.println("holdfast: " + Text.safe(String.valueOf(e.getMessage())));
            return CommandLine.ExitCode.USAGE;
        } else {
            err.println("holdfast: unexpected " + Text.safe(e.toString())
                    + (stacktrace ? "" : " (--stacktrace shows where)"));
        }
        if (stacktrace) {
            e.printStackTrace(err);
        }
        err.flush();
        return CommandLine.ExitCode.SOFTWARE;
    }

    @Command(
            name = "version",
            mixinStandardHelpOptions = true,
            versionProvider = Version.class,
            description = "Prints the version, like --version.")
    private static final class VersionCommand implements Runnable {
        @Spec
        private CommandSpec spec = CommandSpec.create();

        @Override
        public void run() {
            spec.root().commandLine().printVersionHelp(spec.commandLine().getOut());
        }
    }

    /** Always writes UTF-8, because a machine without a locale would print question marks. */
    private static PrintWriter writer(OutputStream to) {
        return new PrintWriter(new OutputStreamWriter(to, StandardCharsets.UTF_8), true);
    }
}
