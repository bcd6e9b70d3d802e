package dev.holdfast.lock.jdbc;

import java.util.UUID;
import javax.sql.DataSource;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

@Tag("full")
class H2GroupFenceTest implements GroupFenceContract {
    private final DataSource source =
            new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1;LOCK_TIMEOUT=5000");

    @BeforeEach
    void fillStock() {
        Seller.fillStock(source);
    }

    @Override
    public DataSource database() {
        return source;
    }

    @Override
    public String waitingClaims() {
        return "SELECT 1 FROM information_schema.sessions WHERE blocker_id IS NOT NULL";
    }
}
