package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.internal.Log;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/** An application's properties {@code holdfast.uri}, {@code holdfast.options.*} and {@code holdfast.require}. */
public final class ClientProperties {
    private static final String URI = "holdfast.uri";
    private static final String OPTIONS = "holdfast.options.";
    private static final String REQUIRE = "holdfast.require";
    private static final String VALID_KEYS = URI + ", " + REQUIRE + " and " + OPTIONS + "NAME";

    /** Also matches {@code options} without children, which YAML turns into an empty property. */
    private static final Pattern KNOWN = Pattern.compile("holdfast\\.(uri|require(\\[\\d+])?|options(\\..+)?)");

    /** A framework derives several keys from an option's variable. {@code holdfast run} sets the other variables. */
    private static final Pattern KNOWN_VARIABLE = Pattern.compile("HOLDFAST_(OPTIONS_.+|NAME|LEASE|TOKEN|PERMIT)");

    /** Unsetting these options would select other locks, inherit another login or certificate, or turn TLS off. */
    private static final Pattern BLANK_IS_A_VALUE =
            Pattern.compile("(?i)namespace|password|sentinel[-_]?tls.*|tls|ssl[-_]?mode|(use|require)?ssl");

    private final Set<String> keys = new TreeSet<>();
    private final UnaryOperator<String> values;

    /**
     * Checks the keys. Only warns of unknown environment variables and system properties, which other programs use too.
     *
     * @param allKeys the keys of all of the application's properties
     * @param values returns the value of one of those keys
     * @throws LockConfigurationException if any other key under {@code holdfast} is unknown
     */
    public ClientProperties(Iterable<String> allKeys, UnaryOperator<String> values) {
        this.values = values;
        List<String> problems = new ArrayList<>();
        Set<String> ignored = new TreeSet<>();
        for (String key : allKeys) {
            if (KNOWN.matcher(key).matches()) {
                keys.add(key);
            } else if (key.startsWith("holdfast.")) {
                String variable = key.toUpperCase(Locale.ROOT).replaceAll("\\W", "_");
                if (System.getProperty(key) != null) {
                    ignored.add(key);
                } else if (System.getenv(variable) == null) {
                    problems.add(key + " is unknown");
                } else if (!KNOWN_VARIABLE.matcher(variable).matches()) {
                    ignored.add(variable);
                }
            }
        }
        if (!problems.isEmpty()) {
            problems.add("use only " + VALID_KEYS);
            throw new LockConfigurationException("Holdfast would ignore a property", problems);
        }
        if (!ignored.isEmpty()) {
            Log.LOGGER.log(System.Logger.Level.WARNING, "Ignoring " + ignored + "; the valid keys are " + VALID_KEYS);
        }
    }

    /** Returns the URI with the options. */
    public LockOptions options() {
        String uri = keys.contains(URI) ? values.apply(URI) : "";
        if (uri.isBlank()) {
            throw new LockConfigurationException(
                    URI + " is not set", List.of("set it to the URI of the lock servers, such as redis://host:6379"));
        }
        Map<String, String> options = new HashMap<>();
        keys.stream()
                .filter(key -> key.startsWith(OPTIONS))
                .forEach(key -> options.put(key.substring(OPTIONS.length()), values.apply(key)));
        return apply(options, LockOptions.parse(uri));
    }

    /** Returns the requirements. */
    public Require[] requirements() {
        return keys.stream()
                .filter(key -> key.startsWith(REQUIRE))
                .flatMap(key -> Require.parse(values.apply(key)).stream())
                .toArray(Require[]::new);
    }

    /**
     * Adds the properties under {@code holdfast.options} to the base, replacing any spelling of the same names. A blank
     * value unsets an option, but a blank label turns the default one off.
     */
    public static LockOptions apply(Map<String, String> properties, LockOptions base) {
        LockOptions.Builder builder = base.toBuilder();
        Map<String, String> own = new HashMap<>();
        // Frameworks read HOLDFAST_OPTIONS_CLOSE_TIMEOUT as close.timeout.
        properties.forEach((name, value) -> own.put(name.replace('.', '-'), value));
        own.keySet().forEach(builder::removeOption);
        boolean hasServers = !base.scheme().equals("memory");
        own.forEach((name, value) -> {
            if (!value.isBlank()
                    || name.equalsIgnoreCase(LockOptions.LABEL.name())
                    || (hasServers && BLANK_IS_A_VALUE.matcher(name).matches())) {
                builder.option(name, value);
            }
        });
        return builder.build();
    }
}
