package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.FaultyTime;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that clients delete empty parent znodes, on a server whose own cleanup never runs. */
@Timeout(120)
class ZooKeeperParentCleanupIT {
    /** The number of parents that a client may leave to the servers. */
    private static final int LEFT = 64;

    private static Ensemble server;
    private static CuratorFramework admin;

    @BeforeAll
    static void start() {
        server = Ensemble.start(
                1,
                container -> container.withEnv(
                        "SERVER_JVMFLAGS",
                        container.getEnvMap().get("SERVER_JVMFLAGS") + " -Dznode.container.checkIntervalMs=3600000"));
        admin = CuratorFrameworkFactory.newClient(server.servers(), new RetryOneTime(100));
        admin.start();
    }

    @AfterAll
    static void stop() {
        admin.close();
        server.close();
    }

    private static LockClient open(String namespace) {
        return LockClient.open(
                new ZooKeeperLockProvider(),
                LockOptions.parse("zookeeper://" + server.servers() + "?namespace=" + namespace));
    }

    private static long lockOnce(LockClient client, String name) throws InterruptedException {
        try (Lease lease = client.acquire(LockRequest.of(name))) {
            return lease.token();
        }
    }

    /** A name that is used only once may have its parent deleted by the release, which these tests are not about. */
    private static void lockTwice(LockClient client, String name) throws InterruptedException {
        lockOnce(client, name);
        lockOnce(client, name);
    }

    private static List<String> parents(String namespace) {
        return server.admin(a -> a.getChildren("/" + namespace, false));
    }

    private static void lockNewNames(LockClient client) throws InterruptedException {
        for (int i = 0; i < 2 * LEFT; i++) {
            lockTwice(client, "new-" + i);
        }
    }

    @Test
    void onlyIdleParentsThatTheClientCreatedAreDeleted() throws Exception {
        admin.create().creatingParentsIfNeeded().forPath("/idle/persistent");
        try (LockClient client = open("idle");
                Lease held = client.acquire(LockRequest.of("held"))) {
            long before = lockOnce(client, "again");
            for (String name : List.of("persistent", "mutex", "replaced")) {
                lockOnce(client, name);
            }
            admin.delete().forPath("/idle/replaced");
            admin.create().forPath("/idle/replaced");
            InterProcessMutex mutex = new InterProcessMutex(admin, "/idle/mutex");
            mutex.acquire();
            lockNewNames(client);

            Wait.until("the idle parents are deleted", () -> parents("idle").size() <= LEFT + 4);
            assertThat(parents("idle"))
                    .contains("persistent", "held", "mutex", "replaced")
                    .doesNotContain("again");
            assertThat(client.tryAcquire(LockRequest.of("mutex"))).isEmpty();
            assertThat(held.isHeld()).isTrue();
            assertThat(lockOnce(client, "again")).isGreaterThan(before);
            mutex.release();
        }
    }

    @Test
    @Tag("full")
    void sweepsResumeAfterATimerAndATaskWereRefused() throws Exception {
        FaultyTime time = new FaultyTime();
        // The heartbeat of this session is too slow to be refused in the cleaner's place.
        String uri = "zookeeper://" + server.servers() + "?namespace=refused&session-timeout=60s";
        LockBackend backend = new ZooKeeperLockProvider().open(LockOptions.parse(uri), time);
        try {
            time.refuseTimers();
            for (int i = 0; i <= LEFT; i++) {
                lockOnce(backend, "new-" + i);
            }
            time.recoverAfterARefusal();
            time.refuseTasks();
            lockOnce(backend, "last");
            time.recoverAfterARefusal();

            Wait.until("the idle parents are deleted", () -> parents("refused").size() <= LEFT);
        } finally {
            backend.close();
        }
    }

    private static void lockOnce(LockBackend backend, String name) throws Exception {
        var granted = (AcquireResult.Granted) backend.acquire(TestAttempt.of(name), Wait.inMillis(10_000));
        granted.hold().release(Wait.inMillis(10_000));
    }

    @Test
    @Tag("full")
    void closingDeletesTheRemainingParents() throws Exception {
        try (LockClient client = open("closing")) {
            lockNewNames(client);
        }
        Wait.until("the parents are deleted", () -> parents("closing").size() <= LEFT);
    }

    @Test
    @Tag("full")
    void parentIsDeletedAfterAnotherClientHasLeftIt() throws Exception {
        try (LockClient creator = open("shared");
                LockClient other = open("shared")) {
            List<Lease> leases = new ArrayList<>();
            for (int i = 0; i < 2 * LEFT; i++) {
                lockTwice(creator, "n" + i);
                leases.add(other.acquire(LockRequest.of("n" + i)));
            }
            lockTwice(creator, "last");
            Wait.until(
                    "the creator has inspected all parents",
                    () -> !parents("shared").contains("last"));
            leases.forEach(Lease::close);
            Wait.until("the parents are deleted", () -> parents("shared").size() <= LEFT);
        }
    }

    /** Recreating a parent would cost a round trip. */
    @Test
    @Tag("full")
    void clientWithFewNamesKeepsItsParents() throws Exception {
        try (LockClient client = open("few")) {
            lockOnce(client, "job");
            Wait.pass(Duration.ofSeconds(7));
        }
        assertThat(parents("few")).containsExactly("job");
    }
}
