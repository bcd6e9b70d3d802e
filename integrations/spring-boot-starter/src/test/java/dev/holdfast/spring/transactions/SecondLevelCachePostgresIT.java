package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.Tag;

@Tag("full")
class SecondLevelCachePostgresIT extends SecondLevelCacheContract {
    @Override
    Database startDatabase() {
        return Database.postgres();
    }
}
