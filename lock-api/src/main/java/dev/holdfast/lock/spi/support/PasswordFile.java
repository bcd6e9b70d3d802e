package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.internal.OptionFile;
import dev.holdfast.lock.internal.OptionFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.function.Supplier;

/**
 * Reads a file that contains a password, for the option {@code password-file} and for a provider's further logins.
 * Messages omit the path, which may be a misplaced password.
 */
public final class PasswordFile implements Supplier<Credentials> {
    private static final int MAX_BYTES = 65_536;

    private final String option;
    private final OptionFile file;

    /** Creates a reader whose messages name this option. */
    public PasswordFile(String option, String path) {
        this.option = option;
        this.file = OptionFiles.named(path);
    }

    /**
     * Returns the password, without a user. Blocks on file I/O. A pipe is read only once.
     *
     * @throws LockConfigurationException if the file is missing, empty or unreadable
     */
    @Override
    public Credentials get() {
        String password = read().replaceFirst("\\A\\uFEFF", "").replaceFirst("\\r?\\n\\z", "");
        if (password.isEmpty()) {
            // A file is also empty for a moment while it is rewritten in place.
            throw unusable("is empty; write the password to it");
        }
        return new Credentials("", password);
    }

    private String read() {
        try {
            byte[] content = file.read(MAX_BYTES + 1);
            if (content.length > MAX_BYTES) {
                throw unusable("is larger than " + MAX_BYTES + " bytes; it must contain only the password");
            }
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(content))
                    .toString();
        } catch (CharacterCodingException e) {
            throw unusable("is not UTF-8 text; convert it");
        } catch (NoSuchFileException | InvalidPathException e) {
            throw unusable("does not exist; check the path");
        } catch (AccessDeniedException e) {
            throw unusable("cannot be read; check its permissions");
        } catch (IOException e) {
            throw unusable("cannot be read; check that the path names a file");
        }
    }

    private LockConfigurationException unusable(String problem) {
        return new LockConfigurationException(
                "Cannot read the password", List.of("the file of " + option + " " + problem));
    }
}
