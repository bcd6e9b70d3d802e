package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.internal.fixture.HostileNames;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Checks that no lock name can affect other keys. */
class EtcdHostileNamesIT {
    private final TestCluster server = TestCluster.one();
    private final Clients clients = new Clients();

    @AfterEach
    void close() {
        clients.close();
    }

    @Test
    void anyNameTouchesOnlyItsOwnKeys() throws Exception {
        LockClient a = clients.open(server.options("/hostile"));
        LockClient b = clients.open(server.options("/hostile"));
        try (Client admin = TestCluster.client(server.nodes())) {
            for (String canary : new String[] {"hostile", "hostile/x", "hostile0", "hostile/holdfast/lock"}) {
                admin.getKVClient()
                        .put(TestCluster.bytes(canary), TestCluster.bytes("unrelated"))
                        .get(5, TimeUnit.SECONDS);
            }
            Set<String> before = keys(admin);
            for (String name : HostileNames.all()) {
                Lease held = a.acquire(LockRequest.of(name));
                assertThat(b.tryAcquire(LockRequest.of(name))).as(name).isEmpty();
                assertThat(keys(admin))
                        .as("a queue key and a marker for %s", name)
                        .containsAll(before)
                        .hasSize(before.size() + 2);
                assertThat(held.release()).as(name).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(keys(admin)).as(name).isEqualTo(before);
                b.acquire(LockRequest.of(name)).close();
            }
            assertThat(keys(admin)).isEqualTo(before);
            admin.getKVClient()
                    .delete(
                            TestCluster.bytes("hostile"),
                            DeleteOption.builder().isPrefix(true).build())
                    .get(5, TimeUnit.SECONDS);
        }
    }

    private static Set<String> keys(Client admin) throws Exception {
        Set<String> keys = new TreeSet<>();
        admin.getKVClient()
                .get(
                        TestCluster.bytes("hostile"),
                        GetOption.builder().isPrefix(true).build())
                .get(5, TimeUnit.SECONDS)
                .getKvs()
                .forEach(kv -> keys.add(kv.getKey().toString(StandardCharsets.UTF_8)));
        return keys;
    }
}
