package dev.holdfast.spring.transactions;

class PostgresStaleEntitiesIT extends StaleEntitiesContract {
    @Override
    Database startDatabase() {
        return Database.postgres();
    }
}
