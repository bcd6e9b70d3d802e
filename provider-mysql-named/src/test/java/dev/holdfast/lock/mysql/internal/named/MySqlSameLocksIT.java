package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mysql.cj.jdbc.MysqlDataSource;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that one configuration means one set of locks, by any route and wherever its address leads. */
class MySqlSameLocksIT {
    private final TestServer server = TestServer.shared();

    @Test
    void urlAndDataSourceAgreeOrTheDataSourceIsRefused() throws Exception {
        server.run("CREATE DATABASE `库`");
        try {
            String url = server.jdbcUrl("mysql", "&characterEncoding=UTF-8&lease-table=false")
                    .replace("/app?", "/%E5%BA%93?");
            MysqlDataSource source = new MysqlDataSource();
            source.setUrl(url);
            try (LockClient byUrl = LockProviders.open(url);
                    LockClient bySource = open(source);
                    Lease held = byUrl.acquire(request("route"))) {
                assertThat(bySource.tryAcquire(request(held.name()).waitUpTo(Duration.ZERO)))
                        .isEmpty();
            }
            // The schema's name, which is part of every lock's name, would arrive as a question mark.
            source.setUrl(url + "&characterSetResults=latin1");
            assertThatThrownBy(() -> open(source).close())
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContaining("character set");
        } finally {
            server.run("DROP DATABASE `库`");
        }
    }

    /** The other schema has a counter of its own, which starts at 1. */
    @Test
    void connectionWithAnotherSchemaGrantsNothing() throws Exception {
        server.run("CREATE DATABASE tenant");
        MysqlDataSource source = server.dataSource();
        try (LockClient client = open(source, "sessions", "1");
                LockClient rival = open()) {
            Lease held = rival.acquire(request("tenant"));
            source.setUrl(source.getUrl().replace("/app?", "/tenant?"));
            assertThatThrownBy(() -> client.tryAcquire(request(held.name()).waitUpTo(Duration.ofSeconds(2))))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContaining("tenant")
                    .hasMessageContaining("app");
        } finally {
            server.run("DROP DATABASE tenant");
        }
    }

    /** The client's only session holds a lock, so it has no reason of its own to connect again. */
    @Test
    @Tag("full")
    void busyClientNoticesThatItsAddressLeadsToAnotherServer() throws Exception {
        AtomicBoolean moved = new AtomicBoolean();
        TestServer second = TestServer.second();
        try (Link link = Link.to(() -> (moved.get() ? second : server).address());
                LockClient client = open(TestServer.options(link.address()).option("sessions", "1"))) {
            Lease held = client.acquire(request("busy"));
            moved.set(true);
            Wait.until("the lease ends", () -> !held.isHeld());
            try (Lease next = client.acquire(request("busy"))) {
                assertThat(second.isFree(next.name())).isFalse();
            }
        }
    }

    /** A server that was restored from a snapshot has the UUID of the original. */
    @Test
    @Tag("full")
    void sessionOnACopyOfTheServerEndsOldLeases() throws Exception {
        String identity = "[auto]\nserver-uuid=" + server.queryOne("SELECT @@server_uuid") + "\n";
        AtomicBoolean moved = new AtomicBoolean();
        try (TestServer copy = TestServer.withFiles(Map.of("/copied.cnf", identity))) {
            copy.node().container().execInContainer("cp", "/copied.cnf", "/var/lib/mysql/auto.cnf");
            copy.node().kill();
            copy.node().restart();
            assertThat(copy.queryOne("SELECT @@server_uuid")).isEqualTo(server.queryOne("SELECT @@server_uuid"));
            try (Link link = Link.to(() -> (moved.get() ? copy : server).address());
                    LockClient client = open(TestServer.options(link.address()).option("fencing", "none"))) {
                Lease onOriginal = client.acquire(LockRequest.of("original"));
                moved.set(true);
                Lease onCopy = client.acquire(LockRequest.of("copy"));
                assertThat(copy.isFree(onCopy.name())).isFalse();
                assertThat(onOriginal.isHeld()).isFalse();
            }
        }
    }

    /** The JVM reads the name of its hosts file only at startup, so the client runs in another one. */
    @Test
    @Tag("full")
    void newConnectionsResolveTheHostAgain(@TempDir Path dir) throws Exception {
        TestServer second = TestServer.second();
        Path hosts = dir.resolve("hosts");
        String output = Jvm.java("-Djdk.net.hosts.file=" + hosts, "-Dsun.net.inetaddr.ttl=0")
                .main(
                        MovingClient.class,
                        hosts.toString(),
                        server.node().internalAddress().getHostString(),
                        second.node().internalAddress().getHostString())
                .run();
        assertThat(output).contains("first held: false, second held: true");
    }

    /** Takes one lock, gives its host another address, and takes a second lock, which opens a session. */
    static final class MovingClient {
        private MovingClient() {}

        public static void main(String[] arguments) throws Exception {
            Path hosts = Path.of(arguments[0]);
            Files.writeString(hosts, arguments[1] + " db.test\n");
            try (LockClient client = LockProviders.open(
                    "mysql://root:" + TestServer.PASSWORD + "@db.test/app?lease-table=false&fencing=none")) {
                Lease first = client.acquire(LockRequest.of("first"));
                Files.writeString(hosts, arguments[2] + " db.test\n");
                Lease second = client.acquire(LockRequest.of("second"));
                System.out.println("first held: " + first.isHeld() + ", second held: " + second.isHeld());
            }
        }
    }
}
