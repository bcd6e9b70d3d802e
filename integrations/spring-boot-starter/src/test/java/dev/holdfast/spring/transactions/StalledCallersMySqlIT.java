package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;

@Tag("full")
class StalledCallersMySqlIT extends StalledCallersContract {
    @AutoClose
    private static final Database DATABASE = Database.mysql();

    @Override
    Database database() {
        return DATABASE;
    }
}
