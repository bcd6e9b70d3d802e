package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.Tag;

@Tag("full")
class HibernateModelsPostgresIT extends HibernateModelsContract {
    @Override
    Database startDatabase() {
        return Database.postgres();
    }
}
