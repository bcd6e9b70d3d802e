package dev.holdfast.spring.internal;

/** The loggers of the starter. */
public final class StarterLog {
    public static final System.Logger LOG = System.getLogger("dev.holdfast.spring");

    private StarterLog() {}

    /**
     * Logs a warning that the application can silence for one method. The caller logs it only once per method.
     *
     * @param text the problem and its remedy, and then the condition under which the warning may be silenced
     */
    public static void warnOfMethod(String topic, String method, String text) {
        // Spring Boot drops a dollar sign from the name of a property.
        String logger = LOG.getName() + "." + topic + "." + method.replace('$', '.');
        System.getLogger(logger)
                .log(
                        System.Logger.Level.WARNING,
                        text + ", set logging.level." + logger + "=error. This warning is logged once per method");
    }
}
