package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.internal.OptionFile;
import dev.holdfast.lock.internal.OptionFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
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
     * Returns the password, without a user and trailing line breaks. Blocks on file I/O. The first content of a pipe is
     * kept.
     *
     * @throws LockConfigurationException if the file is missing, empty or unreadable
     */
    @Override
    public Credentials get() {
        String password = read().replaceFirst("\\A\\uFEFF", "").replaceFirst("(?<![\\r\\n])[\\r\\n]+\\z", "");
        if (password.isEmpty()) {
            // A file is also empty for a moment while it is rewritten in place.
            throw unusable("is empty; write the password to it" + (file.isPipe() ? " and open a new client" : ""));
        }
        return new Credentials("", password);
    }

    private String read() {
        try {
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(file.read(MAX_BYTES)))
                    .toString();
        } catch (CharacterCodingException e) {
            throw unusable("is not UTF-8 text; convert it");
        } catch (IOException e) {
            throw unusable(String.valueOf(e.getMessage()));
        }
    }

    private LockConfigurationException unusable(String problem) {
        return new LockConfigurationException(
                "Cannot read the password", List.of("the file of " + option + " " + problem));
    }
}
