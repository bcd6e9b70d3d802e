package dev.holdfast.lock.cli.text;

import java.io.PrintWriter;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.logging.Level;
import java.util.logging.Logger;

/** Sets up the library's log for a process of the command line, which prints its own messages. */
public final class LibraryLog {
    /** A strong reference, because java.util.logging forgets the level of a logger that is garbage-collected. */
    private static final Logger LIBRARY_LOGGER = Logger.getLogger("dev.holdfast.lock");

    private static final Logger OPTIONS_LOGGER = Logger.getLogger("dev.holdfast.lock.options");

    /** These libraries log even in a healthy run, and cron mails any output. */
    private static final List<Logger> TRANSPORT_LOGGERS =
            List.of(Logger.getLogger("io.grpc"), Logger.getLogger("io.netty"));

    private LibraryLog() {}

    /** On JDK 17, the first {@link System#getLogger} fails for good if the locale cannot encode the working directory. */
    public static void initialize() {
        String directory = System.getProperty("user.dir");
        try {
            var unused = Path.of(directory);
        } catch (InvalidPathException e) {
            System.setProperty("user.dir", "/");
            var unused = System.getLogger(LIBRARY_LOGGER.getName());
            System.setProperty("user.dir", directory);
        }
    }

    public static void setEnabled(boolean enabled) {
        LIBRARY_LOGGER.setLevel(enabled ? null : Level.OFF);
        TRANSPORT_LOGGERS.forEach(logger -> logger.setLevel(enabled ? null : Level.SEVERE));
    }

    /** Prints each warning about the URI's options once, even if the log is disabled. */
    public static void printOptionWarnings(PrintWriter err) {
        Set<String> printed = ConcurrentHashMap.newKeySet();
        OPTIONS_LOGGER.setLevel(Level.WARNING);
        OPTIONS_LOGGER.setFilter(entry -> {
            if (printed.add(entry.getMessage())) {
                err.println("holdfast: " + entry.getMessage());
            }
            return false;
        });
    }
}
