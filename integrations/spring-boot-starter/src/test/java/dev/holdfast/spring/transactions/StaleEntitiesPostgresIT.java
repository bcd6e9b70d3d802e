package dev.holdfast.spring.transactions;

class StaleEntitiesPostgresIT extends StaleEntitiesContract {
    @Override
    Database startDatabase() {
        return Database.postgres();
    }
}
