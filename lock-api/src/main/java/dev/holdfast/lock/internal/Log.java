package dev.holdfast.lock.internal;

import java.util.ResourceBundle;
import org.jspecify.annotations.Nullable;

/** Writes to the library's logger, {@code dev.holdfast.lock}. */
public final class Log {
    /** The logger. Callers use it directly, so that log records name the calling class as their source. */
    public static final System.Logger LOGGER = open("dev.holdfast.lock");

    /** The logger for waits, grants, renewals and releases. */
    public static final System.Logger ACTIVITY = open("dev.holdfast.lock.activity");

    private Log() {}

    /** JDK 17 has no loggers if the locale cannot encode the working directory. Locks must work there too. */
    private static System.Logger open(String name) {
        try {
            return System.getLogger(name);
        } catch (LinkageError noLogging) {
            return new StandardErrorLogger(name);
        }
    }

    private record StandardErrorLogger(String getName) implements System.Logger {
        @Override
        public boolean isLoggable(Level level) {
            return level.compareTo(Level.WARNING) >= 0;
        }

        @Override
        public void log(Level level, @Nullable ResourceBundle bundle, String message, @Nullable Throwable cause) {
            if (isLoggable(level)) {
                printWarning(cause == null ? message : message + ": " + cause);
            }
        }

        @Override
        public void log(Level level, @Nullable ResourceBundle bundle, String message, Object @Nullable ... unused) {
            log(level, bundle, message, (Throwable) null);
        }
    }

    private static void printWarning(String message) {
        System.err.println("WARNING: " + message);
    }

    /**
     * Logs a warning that may arise in a shutdown hook. The JDK's own logging drops its handlers as soon as the hooks
     * start, so the warning then also goes to standard error.
     */
    public static void warnDuringShutdown(String message) {
        LOGGER.log(System.Logger.Level.WARNING, message);
        boolean jdkLogging = LOGGER.getClass().getName().startsWith("sun.util.logging.");
        if (jdkLogging && JvmShutdown.isInProgress() && LOGGER.isLoggable(System.Logger.Level.WARNING)) {
            printWarning(message);
        }
    }

    /** Runs a background task and logs its failure. Never throws. */
    public static void runAndLogFailure(Runnable task) {
        try {
            task.run();
        } catch (Throwable e) {
            taskFailed(e);
        }
    }

    /** Logs the failure of a background task. Never throws. */
    public static void taskFailed(Throwable failure) {
        try {
            LOGGER.log(System.Logger.Level.WARNING, "A background task failed", failure);
        } catch (Throwable unloggable) {
            // The heap is full, or the log handler is broken. The caller's recovery matters more than the record.
        }
    }
}
