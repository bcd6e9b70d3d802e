package dev.holdfast.lock.testing.docker;

import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.testcontainers.DockerClientFactory;

/** Skips a test class if no Docker engine answers. The parent POM enables it only for the smoke tier's containers. */
public final class SkipWithoutDocker implements ExecutionCondition {
    private final BooleanSupplier dockerAnswers;

    public SkipWithoutDocker() {
        this(() -> DockerClientFactory.instance().isDockerAvailable());
    }

    SkipWithoutDocker(BooleanSupplier dockerAnswers) {
        this.dockerAnswers = dockerAnswers;
    }

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        if (context.getTestClass().isEmpty() || dockerAnswers.getAsBoolean()) {
            return ConditionEvaluationResult.enabled(null);
        }
        String reason = "NOT TESTED: " + context.getDisplayName()
                + " needs Docker, and no engine answers. Start Docker, or set DOCKER_HOST.";
        // Maven prints only the number of skipped tests.
        System.err.println(reason);
        return ConditionEvaluationResult.disabled(reason);
    }
}
