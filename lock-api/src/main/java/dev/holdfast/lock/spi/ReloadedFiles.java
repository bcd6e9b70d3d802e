package dev.holdfast.lock.spi;

import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.spi.PemFiles.Pem;
import dev.holdfast.lock.spi.PemFiles.Source;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A value that is parsed from PEM files, and parsed again when their content has changed. Content is compared because
 * modification times are coarse. This class is thread-safe and takes no lock; a race only repeats the parsing.
 */
final class ReloadedFiles<T> {
    interface Parser<T> {
        T parse(List<Pem> contents) throws IOException, GeneralSecurityException;
    }

    private record Parsed<T>(List<Pem> contents, T value) {}

    private final List<Source> files;
    private final Parser<T> parser;
    private final AtomicBoolean warned = new AtomicBoolean();
    private volatile Parsed<T> parsed;

    ReloadedFiles(List<Source> files, Parser<T> parser) throws IOException, GeneralSecurityException {
        this.files = files;
        this.parser = parser;
        List<Pem> contents = read(files);
        parsed = new Parsed<>(contents, parser.parse(contents));
    }

    private static List<Pem> read(List<Source> files) throws IOException {
        List<Pem> contents = new ArrayList<>();
        for (Source file : files) {
            contents.add(file.read());
        }
        return contents;
    }

    /** Reads the files. Returns the previous value while they are missing, half written or do not belong together. */
    T reload() {
        Parsed<T> latest = parsed;
        try {
            List<Pem> contents = read(files);
            if (!contents.equals(latest.contents())) {
                latest = new Parsed<>(contents, parser.parse(contents));
                parsed = latest;
            }
            warned.set(false);
        } catch (IOException | GeneralSecurityException e) {
            if (!warned.getAndSet(true)) {
                Log.LOGGER.log(
                        System.Logger.Level.WARNING,
                        "Cannot reload the TLS files, so new connections use their previous content: "
                                + e.getMessage());
            }
        }
        return latest.value();
    }
}
