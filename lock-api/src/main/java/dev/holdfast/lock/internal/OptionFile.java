package dev.holdfast.lock.internal;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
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

    /** Returns the first bytes of the file, at most {@code limit} of them. Blocks on file I/O. */
    public byte[] read(int limit) throws IOException {
        // The last option of a pasted URI may end in whitespace.
        Path path = Path.of(Files.exists(Path.of(name)) ? name : name.strip());
        byte[] known = piped;
        if (known != null && !Files.isRegularFile(path)) {
            return known;
        }
        // The type is read first, because a writer may delete its pipe after writing.
        boolean pipe = Files.readAttributes(path, BasicFileAttributes.class).isOther();
        try (InputStream in = Files.newInputStream(path)) {
            byte[] content = in.readNBytes(limit);
            piped = pipe && content.length > 0 ? content : null;
            return content;
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
