package dev.holdfast.lock.testing.docker;

import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;
import org.testcontainers.DockerClientFactory;

/** Skips a test class if no Docker engine answers. The parent POM enables it only for the smoke tier's containers. */
public final class SkipWithoutDocker implements BeforeAllCallback, TestInstancePreConstructCallback {
    private final BooleanSupplier dockerAnswers;

    public SkipWithoutDocker() {
        this(() -> DockerClientFactory.instance().isDockerAvailable());
    }

    SkipWithoutDocker(BooleanSupplier dockerAnswers) {
        this.dockerAnswers = dockerAnswers;
    }

    /** Aborts a TCK class before its own callbacks run. The TCK fails the session if such a class is disabled. */
    @Override
    public void preConstructTestInstance(TestInstanceFactoryContext factory, ExtensionContext context) {
        beforeAll(context);
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        if (!dockerAnswers.getAsBoolean()) {
            String reason = "NOT TESTED: " + context.getDisplayName()
                    + " needs Docker, and no engine answers. Start Docker, or set DOCKER_HOST.";
            // Maven prints only the number of skipped tests.
            System.err.println(reason);
            Assumptions.abort(reason);
        }
    }
}
