package dev.holdfast.lock.mysql.internal.named;

/** Gives the tests of other packages the lock names and the counter table, which are private to this package. */
public final class NamedLayout {
    public static final String CREATE_TABLE = MySqlCounter.CREATE_TABLE;
    public static final String INSERT_ROWS = MySqlCounter.INSERT_ROWS;
    public static final String LOCK_PREFIX = MySqlNames.LOCK_PREFIX;
    public static final String MARKER_PREFIX = MySqlNames.MARKER_PREFIX;

    private NamedLayout() {}

    /** Returns the server's name for a lock in the default namespace. */
    public static String namedLock(String schema, String name) {
        return new MySqlNames(schema, "holdfast").namedLock(name);
    }
}
