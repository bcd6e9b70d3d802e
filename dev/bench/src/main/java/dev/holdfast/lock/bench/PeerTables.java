package dev.holdfast.lock.bench;

import java.util.List;

/** The PostgreSQL tables that Spring Integration and ShedLock need. */
public final class PeerTables {
    /** The statements that create the tables if they are missing. */
    public static final List<String> DEFINITIONS = List.of(
            "CREATE TABLE IF NOT EXISTS INT_LOCK (LOCK_KEY CHAR(36) NOT NULL, REGION VARCHAR(100)"
                    + " NOT NULL, CLIENT_ID CHAR(36), CREATED_DATE TIMESTAMP NOT NULL, EXPIRED_AFTER TIMESTAMP"
                    + " NOT NULL, PRIMARY KEY (LOCK_KEY, REGION))",
            "CREATE TABLE IF NOT EXISTS shedlock (name VARCHAR(64) PRIMARY KEY, lock_until"
                    + " TIMESTAMP NOT NULL, locked_at TIMESTAMP NOT NULL, locked_by VARCHAR(255) NOT NULL)");

    private PeerTables() {}
}
