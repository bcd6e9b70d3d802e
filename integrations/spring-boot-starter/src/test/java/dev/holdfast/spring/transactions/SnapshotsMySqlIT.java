package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.AutoClose;

class SnapshotsMySqlIT extends SnapshotsContract {
    @AutoClose
    private static final Database DATABASE = Database.mysql();

    @Override
    Database database() {
        return DATABASE;
    }
}
