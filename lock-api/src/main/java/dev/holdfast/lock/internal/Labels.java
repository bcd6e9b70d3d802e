package dev.holdfast.lock.internal;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Base64;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Validates holder labels, and reads label, mode and time from owner IDs. Servers store the IDs, so their form is fixed. */
public final class Labels {
    /** What is left of an owner ID's 64 characters after the random part and the serial number. */
    private static final int MAX_LENGTH = 30;

    private static final Pattern LABEL = Pattern.compile("[A-Za-z0-9_.-]{1," + MAX_LENGTH + "}");
    private static final Pattern IN_OWNER_ID =
            Pattern.compile("(?:[A-Za-z0-9_-]{22}\\.R?[0-9a-z]+\\.|connection \\d.* from )(.+)");
    private static final Pattern READER_ID = Pattern.compile("[A-Za-z0-9_-]{22}\\.R[0-9a-z]+(?:\\..+)?");
    private static final Pattern TIMED_ID = Pattern.compile("[A-Za-z0-9_-]{21}T\\.R?[0-9a-z]+(?:\\..+)?");

    /** Set on first use, because a native image may run static initializers on the machine that builds it. */
    private static volatile @Nullable String thisProcess;

    private Labels() {}

    /** Returns the label, with {@code auto} replaced by the host and process, or throws if it is invalid. */
    public static String resolve(String text) {
        if (!LABEL.matcher(text).matches()) {
            throw new IllegalArgumentException(
                    "expected auto, or 1 to " + MAX_LENGTH + " characters of A-Z a-z 0-9 . _ -");
        }
        return text.equalsIgnoreCase("auto") ? thisProcess() : text;
    }

    /** Returns the label in an owner ID, or the client address that a backend without owner IDs has appended. */
    public static Optional<String> in(String ownerId) {
        Matcher matcher = IN_OWNER_ID.matcher(ownerId);
        return matcher.matches() ? Optional.of(matcher.group(1)) : Optional.empty();
    }

    /** Returns the time in an owner ID, whose layout {@code OwnerIds} describes. An ID before format 8 has none. */
    public static Optional<Instant> askedAt(String ownerId) {
        if (!TIMED_ID.matcher(ownerId).matches()) {
            return Optional.empty();
        }
        byte[] bytes = Base64.getUrlDecoder().decode(ownerId.substring(0, 12));
        return Optional.of(Instant.ofEpochMilli(ByteBuffer.wrap(bytes).getLong() >>> 22));
    }

    /** Returns whether the owner ID belongs to a shared request. */
    public static boolean isReader(String ownerId) {
        return READER_ID.matcher(ownerId).matches();
    }

    /** Returns the quoted lock name for a message, followed by the holder's label if there is one. */
    public static String describe(String name, String ownerId) {
        return Names.quoted(name)
                + in(ownerId).map(label -> " (label " + label + ")").orElse("");
    }

    /** Returns {@code HOST.PID}. A long host name keeps its end, which is where the names of replicas differ. */
    static String of(String host, long pid) {
        String shortHost =
                host.strip().matches("[0-9.]+") ? host.strip() : host.strip().split("\\.", 2)[0];
        String label = shortHost.replaceAll("[^A-Za-z0-9_.-]", "_") + "." + pid;
        return label.substring(Math.max(0, label.length() - MAX_LENGTH));
    }

    private static String thisProcess() {
        String label = thisProcess;
        if (label == null) {
            label = of(hostName(), ProcessHandle.current().pid());
            thisProcess = label;
        }
        return label;
    }

    /** Avoids {@code InetAddress.getLocalHost()}, which can wait for DNS. */
    private static String hostName() {
        try {
            return Files.readString(Path.of("/proc/sys/kernel/hostname"));
        } catch (IOException | SecurityException notLinux) {
            return Objects.requireNonNullElse(
                    System.getenv("COMPUTERNAME"), System.getenv().getOrDefault("HOSTNAME", "unknown-host"));
        }
    }
}
