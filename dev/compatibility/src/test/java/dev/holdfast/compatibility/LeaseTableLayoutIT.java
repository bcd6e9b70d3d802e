package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** A client continues from the tables and rows of format version 6. The provider's own test pins those that it writes. */
class LeaseTableLayoutIT {
    private static final Path RELEASED = Path.of("released/ca11a95");
    private static final String HELD = "größe:🔒";

    /** The stored tokens lie above this value, and so far ahead of the server's clock. */
    private static final long BASE = 4_000_000_000_000_000_000L;

    @Test
    void storedLocksExcludeAndTokensKeepRising() throws Exception {
        try (Servers servers = Servers.start("mysql")) {
            JdbcTemplate mysql =
                    new JdbcTemplate(new DriverManagerDataSource("jdbc:" + servers.uri() + "?allowMultiQueries=true"));
            mysql.execute(Files.readString(RELEASED.resolve("lease-tables.sql")));
            mysql.execute(Files.readString(RELEASED.resolve("lease-rows.sql")));
            try (LockClient client =
                    LockProviders.open(servers.uri() + "?create-table=false&namespace=shop&operation-timeout=10s")) {
                assertThat(client.tryAcquire(LockRequest.of(HELD).waitUpTo(Duration.ZERO)))
                        .isEmpty();
                LockStatus.Holder holder =
                        client.inspect(HELD).flatMap(LockStatus::holder).orElseThrow();
                assertThat(holder.id()).isEqualTo("old.1");
                assertThat(holder.token()).hasValue(BASE + 50);
                assertThat(client.revoke(HELD, holder.id())).isTrue();

                // The sweeper may raise the floor at any time, so the next tokens have only a lower bound.
                assertThat(nextToken(client, HELD)).isGreaterThan(BASE + 50);
                assertThat(nextToken(client, "expired")).isGreaterThan(BASE + 60);
                assertThat(nextToken(client, "released")).isGreaterThan(BASE + 70);
                assertThat(nextToken(client, "below the floor")).isGreaterThan(BASE + 41);
                assertThat(nextToken(client, "new")).isGreaterThan(BASE + 41);
            }
        }
    }

    private static long nextToken(LockClient client, String name) throws InterruptedException {
        try (Lease lease = client.acquire(LockRequest.of(name))) {
            return lease.token();
        }
    }
}
