package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.Tag;

@Tag("full")
class MappingsPostgresIT extends MappingsContract {
    @Override
    Database startDatabase() {
        return Database.postgres();
    }
}
