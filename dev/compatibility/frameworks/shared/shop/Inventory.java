package shop;

import jakarta.inject.Inject;
import jakarta.inject.Singleton;
import java.sql.SQLException;

@Singleton
class Inventory {
    @Inject
    Database database;

    /** The test stalls a sale by locking the table. Two SKUs fail after their write. */
    void sell(int sku) throws SQLException {
        database.takeSnapshot(); // before the stall
        database.addSale(sku);
        if (sku == 98) {
            throw new SQLException("the sale fails");
        }
        if (sku == 99) {
            throw new StackOverflowError("the sale fails");
        }
    }
}
