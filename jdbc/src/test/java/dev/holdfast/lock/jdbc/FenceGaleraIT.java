package dev.holdfast.lock.jdbc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.GaleraCluster;
import dev.holdfast.lock.testing.LoggedWarnings;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests the check of the fence's table on a Galera node. */
@Tag("full")
class FenceGaleraIT {
    private static final String PASSWORD = "s3cret";

    @Test
    void theCheckWarnsOnceAndLeavesTheCallersTransactionOpen() throws Exception {
        try (GaleraCluster cluster = GaleraCluster.start(PASSWORD, "app");
                LoggedWarnings warnings = new LoggedWarnings(TransactionFence.class)) {
            String url =
                    "jdbc:mysql://" + LockOptions.show(cluster.nodes().get(0).published()) + "/app?sslMode=DISABLED";
            JdbcTemplate admin = new JdbcTemplate(new DriverManagerDataSource(url, "root", PASSWORD));
            admin.execute(FenceTable.DDL);
            admin.execute("CREATE USER least IDENTIFIED BY '" + PASSWORD + "'");
            admin.execute("GRANT SELECT, INSERT, UPDATE, DELETE ON holdfast_fence TO least");
            DataSource source =
                    new TransactionAwareDataSourceProxy(new DriverManagerDataSource(url, "least", PASSWORD));

            new TransactionTemplate(new DataSourceTransactionManager(source)).executeWithoutResult(transaction -> {
                new JdbcTemplate(source).update("INSERT INTO holdfast_fence VALUES ('key', 'claim')");
                TransactionFence.requireTable(source);
                transaction.setRollbackOnly();
            });
            assertThat(warnings.messages()).singleElement().asString().contains("Galera", "one node");
            assertThat(admin.queryForList("SELECT * FROM holdfast_fence")).isEmpty();

            TransactionFence.createTable(source);
            assertThat(warnings.messages()).hasSize(1);
        }
    }
}
