package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.internal.fixture.HostileNames;
import dev.holdfast.lock.testing.Wait;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** A lock name creates one key on each node and has no other effect, whatever characters it contains. */
class RedlockHostileNamesIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    @Test
    void everyNameIsALockAndNothingElse() throws Exception {
        try (LockClient a = servers.client();
                LockClient b = servers.client()) {
            for (int node = 0; node < servers.size(); node++) {
                for (String canary : List.of("x", RedisNodes.key("canary"))) {
                    assertThat(servers.<String>admin(node, admin -> admin.set(canary, "unrelated")))
                            .isEqualTo("OK");
                }
            }
            List<Set<String>> before = keys(servers);
            for (String name : HostileNames.all()) {
                Lease held = a.acquire(LockRequest.of(name));
                assertThat(b.tryAcquire(LockRequest.of(name))).as(name).isEmpty();
                Wait.until("the votes are the only new keys", () -> haveVotes(before, keys(servers)));
                assertThat(held.release()).as(name).isEqualTo(ReleaseOutcome.RELEASED);
                Wait.until(
                        "all nodes have their original keys",
                        () -> keys(servers).equals(before));
                b.acquire(LockRequest.of(name)).close();
            }
            Wait.until("all nodes have their original keys", () -> keys(servers).equals(before));
            for (int node = 0; node < servers.size(); node++) {
                assertThat(servers.<String>admin(node, admin -> admin.get("x"))).isEqualTo("unrelated");
                assertThat(servers.<String>admin(node, admin -> admin.get(RedisNodes.key("canary"))))
                        .isEqualTo("unrelated");
            }
        }
    }

    /** Accepts one missing vote: the failed contender may have held it briefly, and only a renewal restores it. */
    private static boolean haveVotes(List<Set<String>> before, List<Set<String>> now) {
        List<Integer> more = IntStream.range(0, before.size())
                .filter(node -> now.get(node).containsAll(before.get(node)))
                .mapToObj(node -> now.get(node).size() - before.get(node).size())
                .sorted()
                .toList();
        return more.equals(List.of(1, 1, 1)) || more.equals(List.of(0, 1, 1));
    }

    private static List<Set<String>> keys(RedisNodes servers) {
        return IntStream.range(0, servers.size())
                .<Set<String>>mapToObj(
                        node -> new TreeSet<>(servers.<Set<String>>admin(node, admin -> admin.keys("*"))))
                .toList();
    }
}
