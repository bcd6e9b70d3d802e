package dev.holdfast.lock.internal;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import org.jspecify.annotations.Nullable;

/**
 * A file that an option names. The content of a pipe is kept, because a second read would block forever. This class is
 * thread-safe.
 */
public final class OptionFile {
    private final String name;
    private volatile byte @Nullable [] piped;

    OptionFile(String name) {
        this.name = name;
    }

    /**
     * Returns the content of the file. Blocks on file I/O.
     *
     * @param limit the largest size in bytes, so that an endless file such as /dev/zero fails quickly
     * @throws IOException with a problem and its remedy, such as "does not exist; check the path". The exception omits
     *     the name, which may be a misplaced secret.
     */
    public byte[] read(int limit) throws IOException {
        byte[] content;
        try {
            content = firstBytes(limit + 1);
        } catch (NoSuchFileException | InvalidPathException e) {
            throw new IOException("does not exist; check the path");
        } catch (AccessDeniedException e) {
            throw new IOException("denies access; check its permissions");
        } catch (IOException e) {
            throw new IOException("is not readable; check that the path names a file");
        }
        if (content.length > limit) {
            throw new IOException("is larger than " + limit + " bytes; check that it contains nothing else");
        }
        return content;
    }

    /** Returns whether the latest content came from a pipe. */
    public boolean isPipe() {
        return piped != null;
    }

    private byte[] firstBytes(int limit) throws IOException {
        // The last option of a pasted URI may end in whitespace.
        Path path = Path.of(Files.exists(Path.of(name)) ? name : name.strip());
        byte[] known = piped;
        if (known != null && !Files.isRegularFile(path)) {
            return known;
        }
        // The type is read first, because a writer may delete its pipe after writing.
        boolean pipe = Files.readAttributes(path, BasicFileAttributes.class).isOther();
        // On JDK 21, the stream's own readNBytes seeks, which fails on a pipe. The wrapper only reads.
        try (InputStream in = new FilterInputStream(Files.newInputStream(path)) {}) {
            byte[] content = in.readNBytes(limit);
            piped = pipe ? content : null;
            return content;
        }
    }
}
