package dev.holdfast.spring;

import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.testcontainers.containers.GenericContainer;

/** Tests fenced transactions on each supported database. */
class FencedIT {
    private static final Map<String, GenericContainer<?>> SERVERS = new HashMap<>();

    @AfterAll
    static void stopServers() {
        SERVERS.values().forEach(GenericContainer::stop);
        SERVERS.clear();
    }

    private static String postgres() throws Exception {
        return start("postgres:17", 5432, "jdbc:postgresql://%s/postgres?user=postgres&password=test");
    }

    private static String mysql() throws Exception {
        return start("mysql:8.4", 3306, "jdbc:mysql://%s/shop?user=root&password=test&allowPublicKeyRetrieval=true");
    }

    private static String mariadb() throws Exception {
        return start("mariadb:10.11", 3306, "jdbc:mariadb://%s/shop?user=root&password=test");
    }

    /** Starts a server unless it runs already, and returns its URL. */
    private static String start(String image, int port, String urlFormat) throws Exception {
        GenericContainer<?> server = SERVERS.computeIfAbsent(image, name -> new GenericContainer<>(name));
        server.withEnv(Map.of("POSTGRES_PASSWORD", "test", "MYSQL_ROOT_PASSWORD", "test", "MYSQL_DATABASE", "shop"))
                .withExposedPorts(port)
                .withStartupTimeout(Duration.ofMinutes(3))
                .start();
        String url = urlFormat.formatted(server.getHost() + ":" + server.getMappedPort(port));
        Wait.until(image + " accepts connections", () -> {
            try (Connection connection = DriverManager.getConnection(url)) {
                return connection.isValid(1);
            } catch (SQLException starting) {
                return false;
            }
        });
        return url;
    }

    @Nested
    class JpaOnPostgres extends FencedContract {
        JpaOnPostgres() throws Exception {
            super(true, postgres());
        }
    }

    @Nested
    @Tag("full")
    class JdbcOnPostgres extends FencedContract {
        JdbcOnPostgres() throws Exception {
            super(false, postgres());
        }
    }

    @Nested
    @Tag("full")
    class JpaOnMySql extends FencedContract {
        JpaOnMySql() throws Exception {
            super(true, mysql());
        }
    }

    @Nested
    class JdbcOnMySql extends FencedContract {
        JdbcOnMySql() throws Exception {
            super(false, mysql() + "&useAffectedRows=true");
        }
    }

    @Nested
    @Tag("full")
    class JpaOnMariaDb extends FencedContract {
        JpaOnMariaDb() throws Exception {
            super(true, mariadb());
        }
    }

    @Nested
    @Tag("full")
    class JdbcOnMariaDb extends FencedContract {
        JdbcOnMariaDb() throws Exception {
            super(false, mariadb());
        }
    }

    @Nested
    @Tag("full")
    class JpaOnH2 extends FencedContract {
        JpaOnH2() {
            super(true, "jdbc:h2:mem:fenced-jpa;DB_CLOSE_DELAY=-1");
        }
    }
}
