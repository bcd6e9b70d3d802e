package dev.holdfast.lock.cli;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.cli.text.NativeText;
import java.util.List;

/** Resolves the URI argument of a command, where {@code -} stands for the environment variable. */
final class UriArgument {
    static final String FROM_ENVIRONMENT = "Use - to read the URI from " + LockProviders.URI_VARIABLE
            + " if it contains a password, because every user of a machine can see command lines.";

    static final String DESCRIPTION = "The backend's URI, such as redis://host. " + FROM_ENVIRONMENT;

    private static final List<String> FILE_OPTIONS = List.of(
            "tls-ca",
            "tls-cert",
            "tls-key",
            "sentinel-tls-ca",
            "sentinel-tls-cert",
            "sentinel-tls-key",
            "password-file",
            "sentinel-password-file");

    private UriArgument() {}

    /** Returns the URI, or throws if it is missing or names a file that the JVM cannot open in this locale. */
    static String resolve(String argument) {
        String uri = argument.equals("-") ? fromEnvironment() : argument;
        try {
            LockOptions options = LockOptions.parse(uri);
            for (String option : FILE_OPTIONS) {
                options.option(option).ifPresent(file -> NativeText.requireFileName("option " + option, file));
            }
        } catch (LockConfigurationException e) {
            // Each command reports an invalid URI with its own exit code when it opens the client.
        }
        return uri;
    }

    /** Opens a client for a command that acquires no lock, so that it creates no table in a database. */
    static LockClient openToInspect(String uri) {
        LockOptions options = LockOptions.parse(uri);
        boolean creates = options.scheme().matches("postgres|(jdbc:)?(postgresql|mysql|mariadb)")
                && options.option("create-table").orElse("true").strip().equalsIgnoreCase("true");
        return LockProviders.open(
                creates ? options.toBuilder().option("create-table", "lazy").build() : options);
    }

    private static String fromEnvironment() {
        String uri = NativeText.variable(LockProviders.URI_VARIABLE);
        if (uri == null || uri.isEmpty()) {
            throw new LockConfigurationException(
                    "No URI was given",
                    List.of("the URI argument is -, but the environment variable " + LockProviders.URI_VARIABLE
                            + " is not set"));
        }
        NativeText.requireText(LockProviders.URI_VARIABLE, uri);
        return uri;
    }
}
