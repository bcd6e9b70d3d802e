package dev.holdfast.spring.internal;

/** The logger of the starter. */
public final class StarterLog {
    public static final System.Logger LOG = System.getLogger("dev.holdfast.spring");

    private StarterLog() {}
}
