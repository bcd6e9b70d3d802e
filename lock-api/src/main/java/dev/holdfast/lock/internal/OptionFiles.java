package dev.holdfast.lock.internal;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads the files that options name. An instance keeps the content of one client's pipes: a provider reads its options
 * at each attempt of a lazy client, and a second read of a pipe would block forever. This class is thread-safe.
 */
public final class OptionFiles {
    /** The files of the client that this thread is opening. The SPI has no parameter that could carry them. */
    private static final ThreadLocal<@Nullable OptionFiles> OPENING = new ThreadLocal<>();

    private final Map<Path, byte[]> pipes = new ConcurrentHashMap<>();

    /** One attempt to open a backend. */
    public interface Attempt {
        LockBackend open() throws BackendException;
    }

    /** Runs an attempt, in which {@link #read} returns the content that a pipe delivered to an earlier attempt. */
    public LockBackend during(Attempt attempt) throws BackendException {
        OPENING.set(this);
        try {
            return attempt.open();
        } finally {
            OPENING.remove();
        }
    }

    /** Returns the first bytes of a file, at most {@code limit} of them. */
    public static byte[] read(String file, int limit) throws IOException {
        Path path = path(file);
        OptionFiles client = OPENING.get();
        byte[] known = client == null ? null : client.pipes.get(path);
        if (known != null) {
            return known;
        }
        try (InputStream in = Files.newInputStream(path)) {
            byte[] content = in.readNBytes(limit);
            if (client != null && isPipe(file)) {
                client.pipes.put(path, content);
            }
            return content;
        }
    }

    /** Returns whether the file is a pipe or a device. A file that is missing during its replacement is neither. */
    public static boolean isPipe(String file) {
        try {
            return Files.readAttributes(path(file), BasicFileAttributes.class).isOther();
        } catch (IOException missing) {
            return false;
        }
    }

    /** The last option of a pasted URI may end in whitespace. */
    private static Path path(String file) {
        return Path.of(Files.exists(Path.of(file)) ? file : file.strip());
    }
}
