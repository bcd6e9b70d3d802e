package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.spi.support.NameHashing;
import java.math.BigInteger;
import java.util.UUID;

/**
 * Maps lock names to MySQL named locks and counter slots. The mapping is stored format 1, and never changes.
 *
 * <p>A named lock is global to the server, limited to 64 characters and case-insensitive. Each name is therefore hashed
 * together with its namespace and with the schema that holds its counter: {@code holdfast:<SHA-256 in base 36>}.
 */
final class MySqlNames {
    /** The number of rows in the counter table. */
    static final int SLOTS = 64;

    static final String LOCK_PREFIX = "holdfast:";
    static final String MARKER_PREFIX = "holdfast-session:";

    /** Neither a schema nor a namespace can contain this character. */
    private static final char SEPARATOR = '\0';

    private final String scope;

    MySqlNames(String schema, String namespace) {
        this.scope = schema + SEPARATOR + namespace + SEPARATOR;
    }

    String namedLock(String name) {
        return LOCK_PREFIX + new BigInteger(1, NameHashing.sha256(scope + name)).toString(36);
    }

    /** Returns the counter row of a lock. {@link String#hashCode} is the same in every JVM. */
    static int slot(String name) {
        return Math.floorMod(name.hashCode(), SLOTS);
    }

    /** Returns the named lock that identifies a session. */
    static String marker(UUID session) {
        return MARKER_PREFIX + session;
    }
}
