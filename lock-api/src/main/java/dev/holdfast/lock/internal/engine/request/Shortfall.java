package dev.holdfast.lock.internal.engine.request;

import dev.holdfast.lock.LockConfigurationException;

/** The servers do not meet the requirements. A lazy client reports this as a refusal. */
public final class Shortfall extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public Shortfall(LockConfigurationException explanation) {
        super(explanation.getMessage(), explanation);
    }
}
