package dev.holdfast.lock.tck;

import dev.holdfast.lock.tck.internal.catalog.SkipReason;

/**
 * Thrown by a hook that is not implemented or cannot work in this environment. The check is skipped, and the report
 * gives the reason.
 */
public final class MissingHook extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final SkipReason reason;

    /**
     * Reports a hook that is not implemented (skip reason {@code NO_HOOK}).
     *
     * @param hook the method of {@link Harness}, {@link ServerNode} or {@link Route}
     */
    public MissingHook(String hook) {
        super("the harness has no method " + hook);
        reason = SkipReason.NO_HOOK;
    }

    /**
     * Reports a hook that cannot work in this environment (skip reason {@code NOT_INJECTABLE}).
     *
     * @param hook the method
     * @param why the missing prerequisite, such as {@code it needs root on Linux}
     */
    public MissingHook(String hook, String why) {
        super(hook + " is not possible here: " + why);
        reason = SkipReason.NOT_INJECTABLE;
    }

    SkipReason reason() {
        return reason;
    }
}
