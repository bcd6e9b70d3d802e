package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.Tag;

@Tag("full")
class StaleEntitiesMySqlIT extends StaleEntitiesContract {
    @Override
    Database startDatabase() {
        return Database.mysql();
    }
}
