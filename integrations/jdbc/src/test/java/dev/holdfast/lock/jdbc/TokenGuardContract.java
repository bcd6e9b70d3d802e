package dev.holdfast.lock.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.StaleTokenException;
import java.sql.Connection;
import java.util.List;
import javax.sql.DataSource;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The behaviour of the guard on every database. The MySQL provider tests it on MySQL, through its own guard. */
abstract class TokenGuardContract {
    final DataSource source;
    final JdbcTemplate jdbc;
    final JdbcTokenGuard guard;

    TokenGuardContract(DataSource source) {
        this.source = source;
        this.jdbc = new JdbcTemplate(source);
        this.guard = JdbcTokenGuard.on(source, "Inventory", "Sku");
    }

    @BeforeEach
    void createTable() {
        jdbc.execute("DROP TABLE IF EXISTS inventory");
        jdbc.execute("CREATE TABLE inventory (sku VARCHAR(8) PRIMARY KEY, stock INT, last_token BIGINT,"
                + " last_lease VARCHAR(64))");
        jdbc.update("INSERT INTO inventory (sku, stock) VALUES ('042', 100), ('42', 100)");
    }

    private List<Integer> stock() {
        return jdbc.query("SELECT stock FROM inventory ORDER BY sku", (row, index) -> row.getInt(1));
    }

    @Test
    void claimedRowRejectsTheEarlierHolder() throws Exception {
        try (LockClient locks = LockProviders.open("memory:")) {
            Lease earlier = locks.acquire(LockRequest.of("sku:42"));
            guard.update(earlier, "42", "stock = ?", 99);
            earlier.close();
            try (Lease later = locks.acquire(LockRequest.of("sku:42"))) {
                guard.claim(later, "42");
                assertThatThrownBy(() -> guard.update(earlier, "42", "stock = ?", 1))
                        .isInstanceOf(StaleTokenException.class);
                guard.update(later, "42", "stock = stock - ?", 1);
            }
        }
        assertThat(stock()).containsExactly(100, 98);
    }

    @Test
    void sharedLeaseIsRejectedAlsoAsATokenAndAnOwnerId() throws Exception {
        try (LockClient locks = LockProviders.open("memory:");
                Lease reader = locks.acquire(LockRequest.of("sku:42").shared().label("report"))) {
            for (ThrowingCallable call : List.<ThrowingCallable>of(
                    () -> guard.claim(reader, "42"),
                    () -> guard.update(reader, "42", "stock = 1"),
                    () -> guard.claim(reader.token(), reader.id(), "42"),
                    () -> guard.update(reader.token(), reader.id(), "42", "stock = 1"))) {
                assertThatThrownBy(call)
                        .isInstanceOf(IllegalArgumentException.class)
                        .hasMessageContainingAll("Inventory", "shared lease", "docs/fencing.md#readers");
            }
        }
        assertThat(stock()).containsExactly(100, 100);
        assertThat(jdbc.queryForObject("SELECT COUNT(last_token) FROM inventory", Integer.class))
                .isZero();
    }

    @Test
    void repeatedTokenIsAcceptedOnlyFromTheSameAcquisition() {
        guard.update(5, "a", "42", "stock = 99");
        guard.update(5, "a", "42", "stock = 98");
        assertThatThrownBy(() -> guard.update(5, "b", "42", "stock = 1")).isInstanceOf(StaleTokenException.class);
        assertThat(stock()).containsExactly(100, 98);
    }

    @Test
    void numericKeyMatchesOnlyItsOwnText() {
        guard.update(5, "a", 42, "stock = 99");
        assertThat(stock()).containsExactly(100, 99);
        assertThatThrownBy(() -> guard.claim(5, "a", 7)).hasMessageContaining("no row");
    }

    @Test
    void writeRollsBackWithTheCallersTransaction() throws Exception {
        new TransactionTemplate(new DataSourceTransactionManager(source)).executeWithoutResult(status -> {
            guard.update(9, "a", "42", "stock = 1");
            status.setRollbackOnly();
        });
        try (Connection connection = source.getConnection()) {
            connection.setAutoCommit(false);
            JdbcTokenGuard.on(connection, "inventory", "sku").update(8, "b", "42", "stock = 2");
            connection.rollback();
        }
        guard.claim(5, "c", "42");
        assertThat(stock()).containsExactly(100, 100);
    }
}
