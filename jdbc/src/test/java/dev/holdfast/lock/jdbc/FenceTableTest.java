package dev.holdfast.lock.jdbc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.LoggedWarnings;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.SQLException;
import java.util.UUID;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

class FenceTableTest {
    /** H2 poses as MySQL, and rejects the query for Galera's status as a proxy might. */
    @Test
    void aRefusedQueryForGaleraDoesNotFailTheCheck() {
        DataSource h2 = new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1");
        DataSource source = new DelegatingDataSource(h2) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection real = super.getConnection();
                DatabaseMetaData product =
                        override(DatabaseMetaData.class, real.getMetaData(), "getDatabaseProductName", "MySQL");
                return override(Connection.class, real, "getMetaData", product);
            }
        };
        try (LoggedWarnings warnings = new LoggedWarnings(FenceTable.class)) {
            FenceTable.prepare(source, true);
            assertThat(warnings.messages()).isEmpty();
        }
        assertThat(new JdbcTemplate(h2).queryForList("SELECT * FROM holdfast_fence"))
                .isEmpty();
    }

    private static <T> T override(Class<T> type, T real, String name, Object result) {
        return type.cast(Proxy.newProxyInstance(
                FenceTableTest.class.getClassLoader(),
                new Class<?>[] {type},
                (proxy, method, arguments) -> method.getName().equals(name) ? result : method.invoke(real, arguments)));
    }
}
