package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.ShortWaits;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Quotas;
import org.apache.zookeeper.StatsTrack;
import org.apache.zookeeper.ZooDefs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that departed waiters and temporary server states keep no caller from a free lock. */
@Timeout(90)
class ZooKeeperLivenessIT extends SingleServerFixture {
    @Test
    @Tag("full")
    void cleanupKeepsUpWithShortWaitsOnASlowNetwork() throws Exception {
        try (Link link = link();
                LockClient near = open();
                LockClient far = open(link, "")) {
            link.delay(ShortWaits.LATENCY);
            ShortWaits.assertLocksAreFreeAfterwards(near, far);
        }
    }

    /** One session timeout per waiter would take a minute. */
    @Test
    @Tag("full")
    void deadWaitersExpireTogether() throws Exception {
        LockRequest request = request(name());
        List<LockClient> dead = new ArrayList<>();
        try (Link link = link();
                LockClient client = open()) {
            Lease held = client.acquire(request);
            for (int i = 0; i < 20; i++) {
                LockClient waiter = Ensemble.open(LockOptions.show(link.address()), SESSION);
                dead.add(waiter);
                var unused = Background.start(() -> waiter.acquire(request.waitForever()));
            }
            Wait.until("all waiters are queued", () -> contenders(request.name()) == dead.size() + 1);
            link.cut();
            held.close();
            assertThat(client.tryAcquire(request.waitUpTo(SESSION.multipliedBy(4))))
                    .isPresent();
        } finally {
            dead.forEach(LockClient::close);
        }
    }

    @Test
    void waitOutlastsAnExhaustedQuota() throws Exception {
        String namespace = name();
        String uri = uri("?namespace=" + namespace);
        try (LockClient holder = open(uri);
                LockClient client = open(uri)) {
            Lease held = holder.acquire(request("a"));
            // The namespace, the parent and the holder's znode.
            limitZnodes("/" + namespace, 3);
            CompletableFuture<Lease> waiting =
                    Background.start(() -> client.acquire(request("a").waitForever()));
            assertThat(Wait.untilFailureContains(
                            "quota", () -> client.acquire(request("b").waitUpTo(Duration.ofMillis(500)))))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("quota");
            assertThat(waiting).isNotDone();
            try (LockClient operator = open(uri)) {
                assertThat(operator.inspect("a").orElseThrow().holder()).isPresent();
            }
            held.close();
            assertThat(waiting.get(20, TimeUnit.SECONDS).token()).isGreaterThan(held.token());
        }
    }

    private static void limitZnodes(String path, int count) {
        StatsTrack limit = new StatsTrack();
        limit.setCountHardLimit(count);
        server.admin(admin -> {
            var acl = ZooDefs.Ids.OPEN_ACL_UNSAFE;
            admin.create(Quotas.quotaPath(path), new byte[0], acl, CreateMode.PERSISTENT);
            admin.create(Quotas.limitPath(path), limit.getStatsBytes(), acl, CreateMode.PERSISTENT);
            return admin.create(Quotas.statPath(path), new StatsTrack().getStatsBytes(), acl, CreateMode.PERSISTENT);
        });
    }

    @Test
    @Tag("full")
    void waitOutlastsTheConnectionLimit() throws Exception {
        try (Ensemble limited = Ensemble.start(1, container -> container.withEnv("ZOO_MAX_CLIENT_CNXNS", "2"));
                Link link = Link.to(() -> limited.nodes().get(0).address());
                LockClient client = open(link, "")) {
            link.cut();
            CompletableFuture<Lease> waiting = Background.start(() -> client.acquire(ANY.waitForever()));
            try (LockClient first = open("zookeeper://" + limited.servers());
                    LockClient second = open("zookeeper://" + limited.servers())) {
                link.mend();
                assertThatThrownBy(() -> client.acquire(request("other").waitUpTo(Duration.ofSeconds(3))))
                        .isInstanceOf(LockUnavailableException.class);
                assertThat(first.inspect("any")).isEqualTo(second.inspect("any"));
                assertThat(waiting).isNotDone();
            }
            assertThat(waiting.get(20, TimeUnit.SECONDS).isHeld()).isTrue();
        }
    }
}
