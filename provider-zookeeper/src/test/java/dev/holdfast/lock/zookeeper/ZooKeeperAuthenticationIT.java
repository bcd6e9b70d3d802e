package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.ZooDefs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests ACLs. ZooKeeper stores no passwords: a wrong password is simply another user, who is denied access. */
@Timeout(60)
class ZooKeeperAuthenticationIT extends SingleServerFixture {
    private static final LockRequest X = LockRequest.of("x").lease(Duration.ofSeconds(4));

    @Test
    void onlyTheCreatingUserCanAccessNodes() throws Exception {
        String authenticated = "zookeeper://me:secret@" + server.servers() + "/private?session-timeout=4s";
        try (LockClient client = open(authenticated);
                LockClient sameUser = open(authenticated.replace("me:secret@", "") + "&user=me&password=secret");
                LockClient anonymous = open(uri("/private"))) {
            try (Lease lease = client.acquire(request("x"))) {
                assertThat(lease.isHeld()).isTrue();
                assertThat(sameUser.tryAcquire(request("x"))).isEmpty();
                assertThatThrownBy(() -> anonymous.tryAcquire(request("x")))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("NOAUTH")
                        .hasMessageContaining("another user");
                assertThatThrownBy(() -> server.admin(a -> a.getChildren("/private/holdfast/x", false)))
                        .hasStackTraceContaining("NoAuth");
            }
            sameUser.acquire(request("x")).close();
        }
    }

    @Test
    void forbiddenAncestorIsARefusal() throws Exception {
        try (LockClient client = open(uri("/locked/by/others"))) {
            server.admin(a -> a.create("/locked", new byte[0], ZooDefs.Ids.READ_ACL_UNSAFE, CreateMode.PERSISTENT));
            assertThatThrownBy(() -> client.acquire(request("x")))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContaining("NOAUTH");
        }
    }

    /** The parent has an open ACL, as it does if a client without credentials created it. */
    @Test
    void waiterIsNotifiedEvenIfItCannotReadItsPredecessor() throws Exception {
        server.admin(a -> a.create("/mixed", new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT));
        server.admin(a -> a.create("/mixed/x", new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT));
        try (LockClient authenticated =
                        open("zookeeper://me:secret@" + server.servers() + "/mixed?namespace=&session-timeout=3s");
                LockClient anonymous = open(uri("/mixed?namespace="))) {
            Lease held = authenticated.acquire(request("x"));
            long before = packets();
            assertThat(anonymous.tryAcquire(request("x").waitUpTo(Duration.ofSeconds(1))))
                    .isEmpty();
            assertThat(packets() - before).isLessThan(100);
            CompletableFuture<Lease> waiting = Background.start(() -> anonymous.acquire(request("x")));
            Wait.until(
                    "the waiter is queued",
                    () -> server.admin(a -> a.getChildren("/mixed/x", false).size() == 2));
            held.close();
            waiting.get(5, TimeUnit.SECONDS).close();
        }
    }

    @Test
    void otherUsersAreRefusedAtOpenAndNoSecretLeaks() throws Exception {
        PrintStream originalErr = System.err;
        ByteArrayOutputStream logged = new ByteArrayOutputStream();
        StringBuilder visibleText = new StringBuilder();
        // Captures slf4j-simple, and System.Logger unless it has logged before.
        System.setErr(new PrintStream(logged, true, StandardCharsets.UTF_8));
        try {
            try (LockClient client = openAs("me:hush-mine@", "/secret");
                    Lease held = client.acquire(X)) {
                visibleText.append(client).append(held);
                for (String other : new String[] {"me:hush-wrong@", "nobody:hush-mine@", ""}) {
                    visibleText.append(refused(other, "/secret"));
                }
                server.admin(admin ->
                        admin.create("/seen", new byte[0], ZooDefs.Ids.READ_ACL_UNSAFE, CreateMode.PERSISTENT));
                visibleText.append(refused("me:hush-mine@", "/seen"));
                Thread.getAllStackTraces()
                        .keySet()
                        .forEach(thread -> visibleText.append(thread.getName()).append('\n'));
                assertThat(held.isHeld()).isTrue();
            }
        } finally {
            System.setErr(originalErr);
        }
        assertThat(visibleText.toString()).doesNotContain("hush").contains("ZooKeeper");
        assertThat(logged.toString(StandardCharsets.UTF_8)).doesNotContain("hush");
    }

    /** Asserts that opening is refused, and returns the stack trace. */
    private static String refused(String user, String path) {
        LockRefusedException e = catchThrowableOfType(
                LockRefusedException.class, () -> openAs(user, path).close());
        assertThat(e).as(user + path).hasMessageContaining("NOAUTH");
        StringWriter trace = new StringWriter();
        e.printStackTrace(new PrintWriter(trace));
        return trace.toString();
    }

    private static LockClient openAs(String user, String path) {
        return LockClient.open(
                new ZooKeeperLockProvider(),
                LockOptions.parse("zookeeper://" + user + server.servers() + path + "?session-timeout=4s"));
    }
}
