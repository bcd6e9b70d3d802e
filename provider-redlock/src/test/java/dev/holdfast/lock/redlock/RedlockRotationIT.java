package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Protocol;

/** Rotates the common password of two nodes while a lock is held. The third node has its own. */
@Tag("full")
class RedlockRotationIT {
    private static void setPassword(RedisNodes nodes, int node, String password) {
        nodes.admin(node, admin -> {
            admin.aclSetUser("app", "on", "resetpass", ">" + password, "~*", "&*", "+@all");
            return admin.sendCommand(Protocol.Command.CLIENT, "KILL", "USER", "app");
        });
    }

    @Test
    void aLeaseSurvivesAndANodeKeepsItsOwnPassword(@TempDir Path dir) throws Exception {
        AtomicReference<Credentials> secret = new AtomicReference<>(new Credentials("app", "hush-1"));
        try (RedisNodes nodes = RedisNodes.of(3)) {
            List<String> hosts = new ArrayList<>();
            for (int node = 0; node < 3; node++) {
                setPassword(nodes, node, "hush-1");
                hosts.add("127.0.0.1:" + nodes.node(node).published().getPort());
            }
            String uri = "redlock://%s,%s,app:hush-1@%s?max-lease=2s".formatted(hosts.toArray());
            LockOptions options =
                    LockOptions.parse(uri).toBuilder().credentials(secret::get).build();
            try (LockClient client = LockClient.open(new RedlockLockProvider(), options)) {
                Lease held = client.acquire(
                        LockRequest.of("x").lease(Duration.ofSeconds(2)).waitUpTo(Duration.ofSeconds(15)));

                secret.set(new Credentials("app", "hush-2"));
                setPassword(nodes, 0, "hush-2");
                setPassword(nodes, 1, "hush-2");
                setPassword(nodes, 2, "hush-1");

                long expiry = Wait.in(held.remaining());
                Wait.until(
                        "the lease has ended or outlasted its validity",
                        () -> !held.isHeld() || Wait.in(Duration.ZERO) - expiry > 0);
                assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
                for (int node = 0; node < 3; node++) {
                    int each = node;
                    Wait.until(
                            "the client has logged in again at node " + node,
                            () -> nodes.admin(each, admin -> admin.clientList().contains(" user=app ")));
                }
            }
            Path file = Files.writeString(dir.resolve("password"), "hush-2\n");
            LockOptions withFile = LockOptions.parse(
                    "redlock://app@" + String.join(",", hosts) + "?max-lease=2s&password-file=" + file);
            setPassword(nodes, 2, "hush-2");
            try (LockClient client = LockClient.open(new RedlockLockProvider(), withFile)) {
                assertThat(client.tryAcquire(LockRequest.of("y").lease(Duration.ofSeconds(2))))
                        .isPresent();
            }
        }
    }
}
