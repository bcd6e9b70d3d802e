package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.internal.fixture.HostileNames;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that lock names, schemas and hosts cannot inject SQL or JDBC options. */
class MySqlHostileNamesIT {
    private final TestServer server = TestServer.shared();

    @Test
    void hostileNameCreatesOneLockAndChangesNothingElse() throws Exception {
        server.run("CREATE TABLE IF NOT EXISTS canary (n INT)");
        try (LockClient a = LockClient.open(
                        new MySqlLockProvider(), server.options().build());
                LockClient b = LockClient.open(
                        new MySqlLockProvider(), server.options().build())) {
            a.acquire(LockRequest.of("first")).close();
            List<String> tables = tables();
            long rows = server.queryNumber("SELECT COUNT(*) FROM " + MySqlCounter.TABLE);
            long locks = server.locks();
            for (String name : HostileNames.all()) {
                Lease held = a.acquire(LockRequest.of(name));
                assertThat(b.tryAcquire(LockRequest.of(name))).as(name).isEmpty();
                assertThat(server.isFree(name)).as(name).isFalse();
                assertThat(server.locks()).as(name).isEqualTo(locks + 1);
                assertThat(held.release()).as(name).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(server.locks()).as(name).isEqualTo(locks);
                b.acquire(LockRequest.of(name)).close();
            }
            assertThat(tables()).isEqualTo(tables);
            assertThat(server.queryNumber("SELECT COUNT(*) FROM " + MySqlCounter.TABLE))
                    .isEqualTo(rows);
        } finally {
            server.run("DROP TABLE canary");
        }
    }

    private List<String> tables() throws Exception {
        return server.query("SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables ORDER BY 1");
    }

    /** The schema and the host become parts of a JDBC URL. */
    @Test
    void schemaAndHostCannotInjectJdbcOptions() {
        for (String schema : List.of(
                "app?allowLoadLocalInfile=true",
                "app?autoDeserialize=true&queryInterceptors=x",
                "app`; DROP TABLE canary; --",
                "../mysql",
                "app\0",
                "app\0mysql_clear_password")) {
            assertThatThrownBy(() -> LockClient.open(
                            new MySqlLockProvider(),
                            server.options().path(schema).build()))
                    .as(schema)
                    .isInstanceOf(LockException.class)
                    .hasMessageNotContaining(TestServer.PASSWORD);
        }
        for (String host : List.of(
                "127.0.0.1/app?allowLoadLocalInfile=true#",
                "address=(host=127.0.0.1)(allowLoadLocalInfile=true)",
                "(127.0.0.1,x",
                "root:x@127.0.0.1",
                "127.0.0.1\n")) {
            LockOptions options = Clients.namedLocks()
                    .host(host, server.address().getPort())
                    .user("root")
                    .password(TestServer.PASSWORD)
                    .path(TestServer.SCHEMA)
                    .build();
            assertThatThrownBy(() -> LockClient.open(new MySqlLockProvider(), options))
                    .as(host)
                    .hasMessageContaining("neither a host name nor an address")
                    .hasMessageNotContaining(TestServer.PASSWORD);
        }
    }
}
