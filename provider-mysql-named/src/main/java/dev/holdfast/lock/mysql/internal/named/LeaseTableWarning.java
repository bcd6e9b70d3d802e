package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import java.sql.SQLException;
import java.util.concurrent.atomic.AtomicBoolean;

/** Warns a client with named locks, once, that other clients of its schema may use the lease table. */
final class LeaseTableWarning {
    /** The command-line tool prints the warnings of this logger. */
    private static final System.Logger LOG = System.getLogger("dev.holdfast.lock.options");

    private static final String TABLE_EXISTS = "EXISTS (SELECT 1 FROM information_schema.TABLES"
            + " WHERE TABLE_SCHEMA=DATABASE() AND TABLE_NAME='holdfast_lease')";

    private final AtomicBoolean warned = new AtomicBoolean();

    void check(MySqlSession session) throws SQLException {
        try {
            if (!warned.get() && session.test(TABLE_EXISTS) && !warned.getAndSet(true)) {
                LOG.log(
                        System.Logger.Level.WARNING,
                        "The schema " + session.schema() + " has the table holdfast_lease, but this client uses named"
                                + " locks, so it neither sees nor excludes the holders in that table. If the other"
                                + " clients have lease-table=true, set it here too; otherwise see docs/migration.md");
            }
        } catch (SQLException e) {
            // A warning must not keep a client from locking.
            if (MySqlErrors.endsSession(e)) {
                throw e;
            }
        }
    }
}
