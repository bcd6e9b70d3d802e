package dev.holdfast.spring.transactions;

import org.junit.jupiter.api.Tag;

@Tag("full")
class HibernateModelsMySqlIT extends HibernateModelsContract {
    @Override
    Database startDatabase() {
        return Database.mysql();
    }
}
