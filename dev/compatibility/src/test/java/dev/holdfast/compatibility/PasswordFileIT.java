package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Node;
import io.etcd.jetcd.Auth;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Every provider that has {@code password-file} treats white space in that file alike. */
class PasswordFileIT {
    @TempDir
    private Path directory;

    @Test
    void redis() throws Exception {
        lineBreaksAreIgnoredAndARejectedSpaceIsNamed("redis");
    }

    @ParameterizedTest
    @Tag("full")
    @ValueSource(strings = {"redlock", "etcd", "mysql", "postgresql"})
    void lineBreaksAreIgnoredAndARejectedSpaceIsNamed(String scheme) throws Exception {
        Path file = directory.resolve("password");
        try (Servers servers = Servers.start(scheme)) {
            String uri = requirePassword(scheme, servers).replaceFirst("\\?.*", "")
                    + (scheme.equals("redlock") ? "?max-lease=5s&node-timeout=500ms" : "?operation-timeout=10s")
                    + "&password-file=" + file;

            Files.writeString(file, "test \n");
            assertThatThrownBy(() -> LockProviders.open(uri))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContaining("begins or ends with white space");

            Files.writeString(file, "test\n\n");
            try (LockClient client = LockProviders.open(uri)) {
                assertThat(client.tryRun(LockRequest.of("x").waitUpTo(Duration.ofMinutes(1)), lease -> {}))
                        .isTrue();
            }
        }
    }

    /** Makes the servers require the password {@code test}, and returns their URI with only the user. */
    private static String requirePassword(String scheme, Servers servers) throws Exception {
        if (scheme.equals("etcd")) {
            String endpoint =
                    "http://" + LockOptions.show(servers.nodes().get(0).address());
            try (Client admin = Client.builder().endpoints(endpoint).build()) {
                Auth auth = admin.getAuthClient();
                ByteSequence root = ByteSequence.from("root", StandardCharsets.UTF_8);
                auth.userAdd(root, ByteSequence.from("test", StandardCharsets.UTF_8))
                        .thenCompose(added -> auth.userGrantRole(root, root))
                        .thenCompose(granted -> auth.authEnable())
                        .get(1, TimeUnit.MINUTES);
            }
            return servers.uri().replace("://", "://root@");
        }
        if (scheme.startsWith("red")) {
            for (Node node : servers.nodes()) {
                try (Jedis admin =
                        new Jedis(node.address().getHostString(), node.address().getPort())) {
                    admin.configSet("requirepass", "test");
                }
            }
        }
        return servers.uri().replace(":test@", "@");
    }
}
