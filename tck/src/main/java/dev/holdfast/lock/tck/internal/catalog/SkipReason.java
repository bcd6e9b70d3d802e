package dev.holdfast.lock.tck.internal.catalog;

/** The reason why a check was skipped. Skipping a check for any other reason fails the run. */
public enum SkipReason {
    /** The harness does not implement a hook that the check needs. */
    NO_HOOK,
    /**
     * The hook exists, but the environment lacks something it needs, such as root or an adjustable clock.
     */
    NOT_INJECTABLE,
    /** The provider does not declare the guarantee that the check verifies. */
    NOT_DECLARED,
    /** The situation cannot occur with this provider, for example because its locks do not span processes. */
    NOT_APPLICABLE
}
