package dev.holdfast.lock.cli;

import dev.holdfast.lock.cli.demo.Demo;
import dev.holdfast.lock.cli.demo.DemoEnvironment;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code holdfast demo}, which demonstrates locking on the memory backend or on real servers. */
@Command(
        name = "demo",
        mixinStandardHelpOptions = true,
        description = {
            "Demonstrates contention for one lock, and a paused holder that writes too late.",
            "Without a URI, the demo uses the memory backend in this process. With a URI such as"
                    + " redis://localhost:6379, each client is a separate process and the holder is paused with SIGSTOP.",
            "Exits with 0 only if all of the demo's checks pass."
        })
final class DemoCommand implements Callable<Integer> {
    private static final String MEMORY = "memory://demo";

    private final PrintWriter out;
    private final ProviderPath providers;

    @Parameters(arity = "0..1", paramLabel = "URI", description = UriArgument.DESCRIPTION)
    private @Nullable String uri;

    DemoCommand(PrintWriter out, ProviderPath providers) {
        this.out = out;
        this.providers = providers;
    }

    @Override
    public Integer call() throws InterruptedException {
        String servers = uri == null ? MEMORY : UriArgument.resolve(uri);
        try (DemoEnvironment environment = DemoEnvironment.open(servers, providers.classPath())) {
            return new Demo(environment, out).run() ? 0 : 1;
        }
    }
}
