package dev.holdfast.spring.internal.lifecycle;

import dev.holdfast.lock.LockConfigurationException;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/** Reports unmet requirements and invalid lock settings as a startup failure without a stack trace. */
public final class LockConfigurationFailureAnalyzer extends AbstractFailureAnalyzer<LockConfigurationException> {
    @Override
    protected FailureAnalysis analyze(Throwable root, LockConfigurationException cause) {
        return new FailureAnalysis(
                cause.getMessage(),
                "Correct the problems above: in the holdfast.uri, holdfast.options and holdfast.require properties, in"
                        + " the servers' configuration, or in the @DistributedLock annotation.",
                cause);
    }
}
