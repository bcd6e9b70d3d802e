package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.TestServer;
import java.sql.Connection;
import java.sql.Statement;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Pins the named locks and the counter table of stored format 1 with literal values. Never edit them. */
class MySqlStoredLayoutIT {
    private final TestServer server = TestServer.shared();

    @BeforeEach
    void createSchema() throws Exception {
        server.run("CREATE DATABASE layout");
    }

    @AfterEach
    void dropSchema() throws Exception {
        server.run("DROP DATABASE layout");
    }

    private LockClient open(String namespace) {
        return Clients.open(server.options().path("layout").option("namespace", namespace));
    }

    @Test
    void counterTableHas64RowsThatStartAtZero() throws Exception {
        open("holdfast").close();
        assertThat(server.query("SELECT CONCAT_WS(' ', COLUMN_NAME, DATA_TYPE, COLUMN_TYPE LIKE '%unsigned',"
                        + " IS_NULLABLE, NULLIF(COLUMN_KEY, '')) FROM information_schema.COLUMNS"
                        + " WHERE TABLE_SCHEMA='layout' AND TABLE_NAME='holdfast_token' ORDER BY ORDINAL_POSITION"))
                .containsExactly("slot tinyint 1 NO PRI", "token bigint 0 NO");
        assertThat(server.query("SELECT CONCAT(TABLE_NAME, ' ', ENGINE) FROM information_schema.TABLES"
                        + " WHERE TABLE_SCHEMA='layout'"))
                .containsExactly("holdfast_token InnoDB");
        assertThat(server.query("SELECT CONCAT(slot, '=', token) FROM layout.holdfast_token ORDER BY slot"))
                .isEqualTo(IntStream.range(0, 64).mapToObj(slot -> slot + "=0").toList());
    }

    @ParameterizedTest
    @CsvSource({
        "holdfast, sku:42, holdfast:3o9b12jun4u5u6fh45xiq8ogkmi21qc8klip4dee133x1wu2ac, 59",
        "holdfast, SKU:42, holdfast:5lh6e599nlc99c9ruhlwnuhlshqo23p8xd5uetpl7ehboq9r9a, 27",
        "billing, sku:42, holdfast:2zdvebl3qnxtopflb70b6ukvnxd8yxqsforlpwni7lonhahnav, 59",
        "holdfast, größe/😀, holdfast:rfcamiqsaqabexaj2009wge7j1l8750itcism9hkgd0p65vto, 33",
        "holdfast, polygenelubricants, holdfast:295iemxf0a4n88tg16mf4qrzlzlzfym0d28lsklxnflnz53ztk, 0"
    })
    void lockUsesItsNamedLockAndItsCounterRow(String namespace, String name, String namedLock, int slot)
            throws Exception {
        try (LockClient client = open(namespace);
                Connection other = server.admin();
                Statement statement = other.createStatement()) {
            statement.execute("UPDATE layout.holdfast_token SET token=1000 WHERE slot=" + slot);
            statement.execute("DO GET_LOCK('" + namedLock + "', 0)");
            assertThat(client.tryAcquire(LockRequest.of(name))).isEmpty();
            statement.execute("DO RELEASE_LOCK('" + namedLock + "')");

            try (Lease lease = client.acquire(LockRequest.of(name))) {
                assertThat(lease.token()).isEqualTo(1001);
                assertThat(server.query("SELECT CONCAT(slot, '=', token) FROM layout.holdfast_token WHERE token>0"))
                        .containsExactly(slot + "=1001");
                assertThat(server.query("SELECT OBJECT_NAME FROM performance_schema.metadata_locks"
                                + " JOIN performance_schema.threads ON THREAD_ID=OWNER_THREAD_ID"
                                + " WHERE PROCESSLIST_ID=IS_USED_LOCK('" + namedLock + "') ORDER BY 1"))
                        .satisfiesExactlyInAnyOrder(
                                lock -> assertThat(lock).isEqualTo(namedLock),
                                marker -> assertThat(marker).matches("holdfast-session:[0-9a-f-]{36}"));
            }
            assertThat(server.queryNumber("SELECT IS_FREE_LOCK('" + namedLock + "')"))
                    .isOne();
        }
    }
}
