package dev.holdfast.spring.internal.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Driver;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Properties;
import java.util.ServiceLoader;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Reads the status from each supported driver, so that a renamed method cannot turn the check off unseen. */
@Tag("full")
class JdbcDriversIT {
    @AutoClose
    private static final Node MYSQL = SqlServers.mysql("test", "shop");

    @AutoClose
    private static final Node MARIADB = SqlServers.mariaDb("test", "shop");

    @AutoClose
    private static final Node POSTGRES = SqlServers.postgres("test");

    static List<Path> drivers() throws IOException {
        try (Stream<Path> jars = Files.list(Path.of("target/drivers"))) {
            return jars.sorted().toList();
        }
    }

    private static String url(String jar) {
        if (jar.startsWith("postgresql")) {
            return "jdbc:postgresql://" + LockOptions.show(POSTGRES.published())
                    + "/postgres?user=postgres&password=test";
        }
        return jar.startsWith("mariadb")
                ? "jdbc:mariadb://" + LockOptions.show(MARIADB.published())
                        + "/shop?user=root&password=test&sslMode=disable"
                : "jdbc:mysql://" + LockOptions.show(MYSQL.published())
                        + "/shop?user=root&password=test&allowPublicKeyRetrieval=true&useServerPrepStmts=true";
    }

    @ParameterizedTest
    @MethodSource("drivers")
    void theStatusFollowsTheTransaction(Path jar) throws Exception {
        // The loader stays open, because a driver's threads outlast its connections.
        ClassLoader loader = new URLClassLoader(new URL[] {jar.toUri().toURL()}, ClassLoader.getPlatformClassLoader());
        JdbcDrivers drivers = new JdbcDrivers(loader);
        Driver driver = ServiceLoader.load(Driver.class, loader).findFirst().orElseThrow();
        try (Connection connection = driver.connect(url(jar.getFileName().toString()), new Properties());
                Statement statement = connection.createStatement()) {
            statement.execute("CREATE TABLE IF NOT EXISTS item (id INT)");
            assertThat(drivers.unwrap(connection)).isSameAs(connection);
            connection.setAutoCommit(false);
            assertThat(drivers.isInTransaction(connection)).isFalse();

            statement.execute("SELECT id FROM item");
            assertThat(drivers.isInTransaction(connection)).isTrue();
            connection.prepareStatement("SELECT id FROM item WHERE id = ?").close();
            assertThat(drivers.isInTransaction(connection))
                    .as("after a prepared statement was closed")
                    .isTrue();
            assertThat(connection.isValid(10)).isTrue();
            assertThat(drivers.isInTransaction(connection)).as("after a ping").isTrue();
            if (jar.getFileName().toString().startsWith("mysql")) {
                statement.setFetchSize(Integer.MIN_VALUE);
                statement.executeQuery("SELECT id FROM item").close();
                assertThat(drivers.isInTransaction(connection))
                        .as("after a streamed result")
                        .isTrue();
            }
            if (!jar.getFileName().toString().startsWith("postgresql")) {
                assertThatThrownBy(() -> statement.execute("SELECT nothing FROM item"))
                        .isInstanceOf(SQLException.class);
                assertThat(drivers.isInTransaction(connection))
                        .as("after an error")
                        .isTrue();
            }

            connection.commit();
            assertThat(drivers.isInTransaction(connection)).isFalse();
        }
    }
}
