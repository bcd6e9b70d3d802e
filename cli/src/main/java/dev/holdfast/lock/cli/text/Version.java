package dev.holdfast.lock.cli.text;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Properties;
import picocli.CommandLine.IVersionProvider;

/** Reads the version and the commit that the build wrote. */
public final class Version implements IVersionProvider {
    public static String number() {
        return read("version");
    }

    private static String read(String key) {
        try (InputStream in = Version.class.getResourceAsStream("/dev/holdfast/lock/cli/version.properties")) {
            Properties properties = new Properties();
            properties.load(in);
            return properties.getProperty(key);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String[] getVersion() {
        return new String[] {"holdfast %s (commit %s, date %s)".formatted(number(), read("commit"), read("date"))};
    }
}
