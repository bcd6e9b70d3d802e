package dev.holdfast.spring;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

/** Tests fenced transactions on each supported database. */
class FencedIT {
    private static final Map<String, Node> SERVERS = new HashMap<>();

    @AfterAll
    static void stopServers() {
        SERVERS.values().forEach(Node::close);
        SERVERS.clear();
    }

    private static String postgres() {
        return start(() -> SqlServers.postgres("test"), "jdbc:postgresql://%s/postgres?user=postgres&password=test");
    }

    private static String mysql() {
        return start(
                () -> SqlServers.mysql("test", "shop"),
                "jdbc:mysql://%s/shop?user=root&password=test&allowPublicKeyRetrieval=true");
    }

    private static String mariadb() {
        return start(() -> SqlServers.mariaDb("test", "shop"), "jdbc:mariadb://%s/shop?user=root&password=test");
    }

    /** Starts a server unless it runs already, and returns its URL. */
    private static String start(Supplier<Node> node, String urlFormat) {
        Node server = SERVERS.computeIfAbsent(urlFormat, key -> node.get());
        return urlFormat.formatted(LockOptions.show(server.published()));
    }

    @Nested
    class JpaOnPostgres extends FencedContract {
        JpaOnPostgres() {
            super(true, postgres());
        }
    }

    @Nested
    @Tag("full")
    class JdbcOnPostgres extends FencedContract {
        JdbcOnPostgres() {
            super(false, postgres());
        }
    }

    @Nested
    @Tag("full")
    class JpaOnMySql extends FencedContract {
        JpaOnMySql() {
            super(true, mysql());
        }
    }

    @Nested
    class JdbcOnMySql extends FencedContract {
        JdbcOnMySql() {
            super(false, mysql() + "&useAffectedRows=true");
        }
    }

    @Nested
    @Tag("full")
    class JpaOnMariaDb extends FencedContract {
        JpaOnMariaDb() {
            super(true, mariadb());
        }
    }

    @Nested
    @Tag("full")
    class JdbcOnMariaDb extends FencedContract {
        JdbcOnMariaDb() {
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
