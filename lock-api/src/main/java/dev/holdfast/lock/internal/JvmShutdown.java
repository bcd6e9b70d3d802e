package dev.holdfast.lock.internal;

import java.util.Arrays;

/** Detects that the JVM is running its shutdown hooks. */
public final class JvmShutdown {
    private JvmShutdown() {}

    /** Returns whether the shutdown hooks have been started. */
    public static boolean isInProgress() {
        try {
            Runtime.getRuntime().removeShutdownHook(new Thread());
            return false;
        } catch (IllegalStateException shuttingDown) {
            return true;
        } catch (SecurityException unknown) {
            return false;
        }
    }

    /** Returns whether the thread has called {@link System#exit}, from which it never returns. */
    public static boolean isExiting(Thread thread) {
        return isInProgress()
                && Arrays.stream(thread.getStackTrace())
                        .anyMatch(frame -> frame.getClassName().equals("java.lang.Shutdown"));
    }
}
