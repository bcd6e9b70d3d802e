package dev.holdfast.lock.internal;

import dev.holdfast.lock.spi.BackendException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Shares one {@link OptionFile} per name while a client opens. Two options can name the same pipe, and a provider reads
 * its options at each attempt of a lazy client. This class is thread-safe.
 */
public final class OptionFiles {
    /** The files of the client that this thread is opening. The SPI has no parameter that could carry them. */
    private static final ThreadLocal<@Nullable OptionFiles> OPENING = new ThreadLocal<>();

    private final Map<String, OptionFile> files = new ConcurrentHashMap<>();

    /** One step of opening a client. */
    public interface Step<T> {
        T run() throws BackendException;
    }

    /** Runs a step, in which {@link #named} returns the files of this client. */
    public <T> T during(Step<T> step) throws BackendException {
        OPENING.set(this);
        try {
            return step.run();
        } finally {
            OPENING.remove();
        }
    }

    /** Returns a file without reading it. */
    public static OptionFile named(String name) {
        OptionFiles client = OPENING.get();
        return client == null ? new OptionFile(name) : client.files.computeIfAbsent(name, OptionFile::new);
    }

    /** Drops the files, which may contain keys. A backend keeps those that it uses. */
    public void forget() {
        files.clear();
    }
}
