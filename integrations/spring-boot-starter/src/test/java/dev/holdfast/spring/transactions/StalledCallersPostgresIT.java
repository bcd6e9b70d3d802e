package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;

@Tag("full")
class StalledCallersPostgresIT extends StalledCallersContract {
    @AutoClose
    private static final Database DATABASE = Database.postgres();

    @Override
    Database database() {
        return DATABASE;
    }
}
