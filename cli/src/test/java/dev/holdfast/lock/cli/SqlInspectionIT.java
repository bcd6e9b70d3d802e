package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Node;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class SqlInspectionIT {
    private final StringWriter out = new StringWriter();

    private int run(String... args) {
        return Holdfast.commandLine(new PrintWriter(out), new PrintWriter(out)).execute(args);
    }

    private static String postgres(InetSocketAddress address) {
        return "jdbc:postgresql://" + LockOptions.show(address) + "/postgres?user=postgres&password=test";
    }

    private static String mysql(InetSocketAddress address) {
        return "jdbc:mysql://" + LockOptions.show(address) + "/locks?user=root&password=test";
    }

    private static boolean responds(String url) {
        try (Connection connection = DriverManager.getConnection(url)) {
            return connection.isValid(1);
        } catch (SQLException e) {
            return false;
        }
    }

    @Test
    void commandsThatInspectCreateNothingOnPostgres() throws Exception {
        assertCreateNothing(
                Node.of(
                        "postgres",
                        "postgres:17",
                        5432,
                        at -> responds(postgres(at)),
                        container -> container.withEnv("POSTGRES_PASSWORD", "test")),
                SqlInspectionIT::postgres);
    }

    @Test
    void commandsThatInspectCreateNothingOnMySql() throws Exception {
        assertCreateNothing(mysqlNode(), SqlInspectionIT::mysql);
    }

    private static Node mysqlNode() {
        return Node.of(
                "mysql",
                "mysql:8.4",
                3306,
                at -> responds(mysql(at)),
                container -> container.withEnv("MYSQL_ROOT_PASSWORD", "test").withEnv("MYSQL_DATABASE", "locks"));
    }

    @Test
    void commandsThatInspectCreateNoTableForNamedLocks() throws Exception {
        assertCreateNothing(mysqlNode(), at -> mysql(at) + "&lease-table=false");
    }

    @Test
    void leaseTableIsListedAndItsTokensAreRaised() throws Exception {
        try (Node server = mysqlNode().start()) {
            String url = mysql(server.address());
            assertThat(run("raise-tokens", "--above", "4000000000000000000", url))
                    .as("%s", out)
                    .isZero();
            try (LockClient client = LockProviders.open(url);
                    Lease lease = client.acquire(LockRequest.of("nightly").label("worker-1"))) {
                assertThat(run("list", url)).isZero();
                assertThat(out.toString()).contains(lease.name(), "worker-1", "4000000000000000001");
            }
        }
    }

    private void assertCreateNothing(Node node, Function<InetSocketAddress, String> urls) throws Exception {
        try (Node server = node.start()) {
            String url = urls.apply(server.address());
            assertThat(run("list", "--name", "x", url)).isZero();
            assertThat(run("guarantees", url + "&create-table=true")).isZero();
            assertThat(run("release", "--name", "x", "--yes", url)).isEqualTo(1);
            assertThat(out.toString()).contains("CORRECTNESS", "nothing to release");
            try (Connection connection = DriverManager.getConnection(url);
                    ResultSet objects = connection.getMetaData().getTables(null, null, "holdfast%", null)) {
                assertThat(objects.next()).isFalse();
            }
            assertThat(run("list", "--name", "x", url + "&create-table=false")).isNotZero();

            try (LockClient client = LockProviders.open(url)) {
                Lease lease = client.acquire(LockRequest.of("x"));
                String owner = client.inspect(lease.name())
                        .orElseThrow()
                        .holder()
                        .orElseThrow()
                        .id();
                assertThat(run("release", "--name", "x", "--yes", url)).isZero();
                assertThat(out.toString()).contains(owner);
            }
        }
    }
}
