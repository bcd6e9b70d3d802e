package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.AutoClose;

class KeptLocksPostgresIT extends KeptLocksContract {
    @AutoClose
    private static final Database DATABASE = Database.postgres();

    @Override
    Database database() {
        return DATABASE;
    }
}
