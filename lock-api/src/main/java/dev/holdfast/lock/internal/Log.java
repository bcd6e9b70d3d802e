package dev.holdfast.lock.internal;

/** Writes to the library's logger, {@code dev.holdfast.lock}. */
public final class Log {
    /** The logger. Callers use it directly, so that log records name the calling class as their source. */
    public static final System.Logger LOGGER = System.getLogger("dev.holdfast.lock");

    private Log() {}

    /**
     * Logs a warning that may arise in a shutdown hook. The JDK's own logging drops its handlers as soon as the hooks
     * start, so the warning then also goes to standard error.
     */
    public static void warnDuringShutdown(String message) {
        LOGGER.log(System.Logger.Level.WARNING, message);
        boolean jdkLogging = LOGGER.getClass().getName().startsWith("sun.util.logging.");
        if (jdkLogging && JvmShutdown.isInProgress() && LOGGER.isLoggable(System.Logger.Level.WARNING)) {
            System.err.println("WARNING: " + message);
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
