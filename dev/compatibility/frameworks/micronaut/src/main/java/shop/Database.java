package shop;

import jakarta.inject.Inject;
import jakarta.inject.Singleton;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import javax.sql.DataSource;

/** Writes through plain JDBC. */
@Singleton
class Database {
    @Inject
    DataSource dataSource;

    void takeSnapshot() {
        execute("SELECT FROM holdfast_fence");
    }

    void addSale(int sku) {
        execute("INSERT INTO sale VALUES (" + sku + ")");
    }

    void addReport() {
        execute("INSERT INTO report DEFAULT VALUES");
    }

    private void execute(String sql) {
        try (Connection connection = dataSource.getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute(sql);
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }
}
