package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.CertificateAuthority;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class PostgresTlsIT {
    private static LockOptions.Builder tls(TestServer server, String host, CertificateAuthority trusted) {
        return TestServer.options(InetSocketAddress.createUnresolved(
                        host, server.node().published().getPort()))
                .option("sslmode", "verify-full")
                .option("sslrootcert", trusted.certificate().toString());
    }

    private static void assertRefused(LockOptions.Builder options) {
        assertThatThrownBy(() -> TestServer.open(options))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageNotContaining(TestServer.PASSWORD);
    }

    @Test
    void bothSidesAreVerified(@TempDir Path directory) throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(directory, "authority");
        CertificateAuthority.Identity identity = authority.issue("certified", "localhost");
        try (TestServer server = TestServer.withTls(authority.issue("server", "localhost"), authority)) {
            server.run("CREATE ROLE certified LOGIN SUPERUSER");
            assertRefused(tls(server, "127.0.0.1", authority));
            assertRefused(tls(server, "localhost", CertificateAuthority.create(directory, "stranger")));
            assertRefused(tls(server, "localhost", authority).user("certified"));
            try (LockClient client = TestServer.open(tls(server, "localhost", authority)
                    .user("certified")
                    .option("tls-cert", identity.certificate().toString())
                    .option("tls-key", identity.key().toString()))) {
                client.acquire(LockRequest.of("x")).release();
                assertThat(server.query("SELECT DISTINCT client_dn FROM pg_stat_ssl WHERE ssl"))
                        .containsExactly("/CN=certified");
            }
        }
    }
}
