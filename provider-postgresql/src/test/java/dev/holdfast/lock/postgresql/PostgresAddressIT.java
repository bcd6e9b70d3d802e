package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Jvm;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a client follows its host name to a new address. Only a new JVM can be given a hosts file. */
@Tag("full")
@EnabledOnOs(value = OS.LINUX, disabledReason = "needs Linux, for a second loopback address")
class PostgresAddressIT extends SchemaPerTest {
    @Test
    void newConnectionsResolveTheNameAgain(@TempDir Path directory) throws Exception {
        Jvm.java("-Djdk.net.hosts.file=" + directory.resolve("hosts"), "-Dsun.net.inetaddr.ttl=0")
                .main(
                        Child.class,
                        server.node().address().getHostString(),
                        Integer.toString(server.node().address().getPort()))
                .run();
        assertThat(server.query("SELECT encode(name, 'escape') FROM holdfast_locks"))
                .containsExactly("moved");
    }

    static final class Child {
        private Child() {}

        private static InetSocketAddress loopback(int last, int port) throws Exception {
            return new InetSocketAddress(InetAddress.getByAddress(new byte[] {127, 0, 0, (byte) last}), port);
        }

        public static void main(String[] args) throws Exception {
            Path hosts = Path.of(System.getProperty("jdk.net.hosts.file"));
            Files.writeString(hosts, "127.0.0.1 localhost db.test\n");
            InetSocketAddress target = new InetSocketAddress(args[0], Integer.parseInt(args[1]));
            Relay first = new Relay(loopback(1, 0), target);
            int port = first.address().getPort();
            LockClient client =
                    TestServer.open(TestServer.options(InetSocketAddress.createUnresolved("db.test", port)));
            var unused = new Relay(loopback(2, port), target);
            Files.writeString(hosts, "127.0.0.1 localhost\n127.0.0.2 db.test\n");
            first.close();
            client.acquire(LockRequest.of("moved").waitUpTo(Duration.ofSeconds(20)));
            // The lock stays in the table, where the test finds it.
            Runtime.getRuntime().halt(0);
        }
    }
}
