package dev.holdfast.lock.mysql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the provider as an application deploys it: with a JDBC URL, and in a class loader of its own. */
class MySqlDeploymentIT {
    /** The deployed application. */
    public static final class Application {
        private Application() {}

        public static long run(String uri) throws InterruptedException {
            try (LockClient locks = LockProviders.open(uri);
                    Lease lease = locks.acquire(LockRequest.of("deployed"))) {
                return lease.token();
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"&useSSL=false&serverTimezone=UTC, TCP/IP", "&useUnicode=true, SSL/TLS", "&useSSL=true, SSL/TLS"})
    void jdbcUrlOpensAClientWithItsTransport(String parameters, String transport) throws Exception {
        TestServer server = TestServer.shared();
        try (LockClient locks = LockProviders.open(server.jdbcUrl("mysql", parameters + "&lease-table=false"));
                Lease lease = locks.acquire(LockRequest.of("by-url"))) {
            assertThat(server.queryOne("SELECT CONNECTION_TYPE FROM performance_schema.threads WHERE PROCESSLIST_ID="
                            + server.holder(lease.name())))
                    .isEqualTo(transport);
        }
    }

    @Test
    void untrustedCertificateIsRefusedIfTheUrlAsksForVerification() {
        assertThatThrownBy(() -> LockProviders.open(TestServer.shared().jdbcUrl("mysql", "&sslMode=VERIFY_CA")))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("TLS");
    }

    @Test
    @Tag("full")
    void closedClientLeavesNoReferenceToItsClassLoader() throws Exception {
        String uri = TestServer.shared().namedLocksUri();
        WeakReference<ClassLoader> undeployed =
                Background.start(() -> deployAndRun(uri)).get(60, TimeUnit.SECONDS);
        Wait.until("the class loader is collected", () -> {
            System.gc();
            return undeployed.get() == null;
        });
    }

    private static WeakReference<ClassLoader> deployAndRun(String uri) throws Exception {
        URL[] path = Stream.of(
                        Application.class, LockClient.class, MySqlLockProvider.class, com.mysql.cj.MysqlType.class)
                .map(type -> type.getProtectionDomain().getCodeSource().getLocation())
                .toArray(URL[]::new);
        Thread thread = Thread.currentThread();
        ClassLoader original = thread.getContextClassLoader();
        try (URLClassLoader loader = new URLClassLoader(path, ClassLoader.getPlatformClassLoader())) {
            thread.setContextClassLoader(loader);
            Object token = loader.loadClass(Application.class.getName())
                    .getMethod("run", String.class)
                    .invoke(null, uri);
            assertThat((Long) token).isPositive();
            return new WeakReference<>(loader);
        } finally {
            thread.setContextClassLoader(original);
        }
    }
}
