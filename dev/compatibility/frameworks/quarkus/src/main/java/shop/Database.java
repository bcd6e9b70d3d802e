package shop;

import jakarta.inject.Inject;
import jakarta.inject.Singleton;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.Table;

/** Writes through Hibernate ORM, which Quarkus closes before the data source. */
@Singleton
class Database {
    @Inject
    EntityManager entityManager;

    void takeSnapshot() {
        entityManager.createNativeQuery("SELECT count(*) FROM holdfast_fence").getSingleResult();
    }

    void addSale(int sku) {
        Sale sale = new Sale();
        sale.sku = sku;
        entityManager.persist(sale);
        entityManager.flush();
    }

    void addReport() {
        entityManager.createNativeQuery("INSERT INTO report DEFAULT VALUES").executeUpdate();
    }

    @Entity
    @Table(name = "sale")
    static class Sale {
        @Id
        int sku;
    }
}
