package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.nodes.Link;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests rotating credentials on one kind of server. */
abstract class RotationContract {
    private final TestServer server;
    private final String subprotocol;

    RotationContract(TestServer server, String subprotocol) {
        this.server = server;
        this.subprotocol = subprotocol;
    }

    @BeforeEach
    void createUsers() throws SQLException {
        server.run(
                "CREATE USER blue IDENTIFIED BY 'first-s3cret', green IDENTIFIED BY 'green-s3cret'",
                "GRANT ALL ON app.* TO blue, green");
    }

    @AfterEach
    void dropUsers() throws SQLException {
        server.run("DROP USER IF EXISTS blue, green");
    }

    private static LockRequest patient(String name) {
        return request(name).waitUpTo(Duration.ofSeconds(20));
    }

    @Test
    void newSessionsReadThePasswordFileAndOldOnesKeepTheirLocks(@TempDir Path dir) throws Exception {
        Path file = Files.writeString(dir.resolve("password"), "first-s3cret\n");
        try (LockClient client = LockProviders.open("jdbc:" + subprotocol + "://" + LockOptions.show(server.address())
                        + "/app?user=blue&lease-table=false&sessions=1&password-file=" + file);
                LockClient rival = open(server.options())) {
            Lease kept = client.acquire(patient("kept"));
            String connection = server.holder("kept");
            Lease taken = rival.acquire(patient("taken"));
            server.run("ALTER USER blue IDENTIFIED BY 'second-s3cret'");
            Files.writeString(file, "second-s3cret\n");

            // Waiting needs a new session.
            assertThat(client.tryAcquire(request(taken.name()).waitUpTo(Duration.ofSeconds(2))))
                    .isEmpty();
            assertThat(server.holder("kept")).isEqualTo(connection);
            assertThat(kept.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void rejectionIsFinalIfTheSupplierHasNothingNewer() throws Exception {
        try (Link link = Link.to(server::address);
                LockClient client =
                        open(supplied(link, new AtomicReference<>(new Credentials("blue", "first-s3cret"))))) {
            server.run("ALTER USER blue IDENTIFIED BY 'second-s3cret'");
            link.cut();
            link.mend();
            assertThatThrownBy(() -> client.acquire(request("rejected").waitForever()))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContaining("check user and password")
                    .hasMessageNotContaining("s3cret");
        }
    }

    /** The new user may not kill the old user's silent session, and must wait for the server to end it. */
    @Test
    @Tag("full")
    void supplierMayChangeTheUser() throws Exception {
        AtomicReference<Credentials> login = new AtomicReference<>(new Credentials("blue", "first-s3cret"));
        try (Link link = Link.to(server::address);
                LockClient client = open(supplied(link, login).option("operation-timeout", "700ms"))) {
            client.acquire(patient("before")).close();
            server.run("ALTER USER blue ACCOUNT LOCK");
            login.set(new Credentials("green", "green-s3cret"));
            link.dropConnections();
            try (Lease after = client.acquire(patient("after"))) {
                assertThat(server.queryOne("SELECT USER FROM information_schema.PROCESSLIST WHERE ID="
                                + server.holder(after.name())))
                        .isEqualTo("green");
            }
        }
    }

    /** A secret store drops the previous user, whose open sessions then lose their privileges on tables. */
    @Test
    void sessionsOfADroppedUserAreReplaced() throws Exception {
        limitBlueToTheTable();
        AtomicReference<Credentials> login = new AtomicReference<>(new Credentials("blue", "first-s3cret"));
        try (Link link = Link.to(server::address);
                LockClient client = open(supplied(link, login))) {
            Lease kept = client.acquire(patient("kept"));
            client.acquire(patient("before")).close();
            login.set(new Credentials("green", "green-s3cret"));
            server.run("DROP USER blue");
            client.acquire(patient("after")).close();
            assertThat(kept.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void loginOfAUserWithoutPrivilegesIsRepeatedWithTheNextUser() throws Exception {
        AtomicReference<Credentials> login = new AtomicReference<>(new Credentials("blue", "first-s3cret"));
        try (Link link = Link.to(server::address);
                LockClient client = open(supplied(link, login))) {
            login.set(new Credentials("green", "green-s3cret"));
            server.run("REVOKE ALL ON app.* FROM blue");
            link.cut();
            link.mend();
            assertThat(client.acquire(patient("next-user")).release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void missingPrivilegeIsFinalIfTheSupplierHasNothingNewer() throws Exception {
        limitBlueToTheTable();
        try (Link link = Link.to(server::address);
                LockClient client =
                        open(supplied(link, new AtomicReference<>(new Credentials("blue", "first-s3cret"))))) {
            server.run("REVOKE UPDATE ON app.holdfast_token FROM blue");
            assertThatThrownBy(() -> client.acquire(request("denied").waitForever()))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContaining("required privileges");
        }
    }

    private void limitBlueToTheTable() throws SQLException {
        server.run(
                MySqlCounter.CREATE_TABLE,
                MySqlCounter.INSERT_ROWS,
                "REVOKE ALL ON app.* FROM blue",
                "GRANT SELECT, UPDATE ON app.holdfast_token TO blue");
    }

    private static LockOptions.Builder supplied(Link link, AtomicReference<Credentials> login) {
        return Clients.namedLocks()
                .host(link.address().getHostString(), link.address().getPort())
                .path(TestServer.SCHEMA)
                .credentials(login::get);
    }
}
