package dev.holdfast.spring.transactions;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Servers;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.lock.testing.Wait;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The lock server stops after the work, while each lease is valid for most of its 30 s. The transaction commits. */
@Tag("full")
@Timeout(180)
class SilentLockServerIT {
    @AutoClose
    private static final Database DATABASE = Database.postgres();

    private static Node start(String backend) {
        return switch (backend) {
            case "redis" -> Servers.redis(1).nodes().get(0);
            case "mysql", "mysql-named" -> SqlServers.mysql("test", "shop");
            default -> SqlServers.postgres("test");
        };
    }

    private static String uri(String backend, Node server) {
        String address = LockOptions.show(server.published());
        return switch (backend) {
            case "redis" -> "redis://" + address;
            case "mysql" -> "mysql://root:test@" + address + "/shop";
            case "mysql-named" -> uri("mysql", server) + "?lease-table=false";
            default -> "postgresql://postgres:test@" + address + "/postgres";
        };
    }

    @ParameterizedTest
    @ValueSource(strings = {"redis", "mysql", "mysql-named", "postgresql"})
    void aJobCommitsEachOfItsTransactionsAndKeepsItsLocks(String backend) throws Exception {
        List<String> names = IntStream.range(0, 20).mapToObj(i -> "item" + i).toList();
        try (Node server = start(backend);
                Instance app = new Instance(DATABASE.create(), uri(backend, server), setup -> {})) {
            app.calls.locked(names, () -> {
                server.pause();
                try {
                    for (int i = 0; i < 9; i++) {
                        app.calls.separately(app::sell);
                    }
                    // Lets the request of the first commit time out.
                    Wait.pass(ofSeconds(4));
                    app.calls.separately(app::sell);
                } finally {
                    server.resume();
                }
            });
            assertThat(app.stock()).isZero();
        }
    }

    @Test
    void aServerThatIsDownCostsNoTransaction() throws Exception {
        try (Node server = start("redis");
                Instance app = new Instance(DATABASE.create(), uri("redis", server), setup -> {})) {
            app.calls.write(() -> {
                app.run(app::sell);
                server.kill();
            });
            assertThat(app.stock()).isEqualTo(9);
        }
    }
}
