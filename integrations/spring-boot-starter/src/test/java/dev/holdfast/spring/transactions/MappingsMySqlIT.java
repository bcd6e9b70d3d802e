package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.Tag;

@Tag("full")
class MappingsMySqlIT extends MappingsContract {
    @Override
    Database startDatabase() {
        return Database.mysql();
    }
}
