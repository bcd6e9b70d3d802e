package dev.holdfast.lock.bench.verdicts;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.lock.tck.LockAdapter;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.lock.LockResponse;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.support.CloseableClient;
import io.etcd.jetcd.support.Observers;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * jetcd's lock client, with one lease for each acquisition. A holder stops when the lease's keep-alive fails or ends,
 * and unlocks by revoking the lease.
 */
final class JetcdAdapter implements LockAdapter {
    private record Hold(long lease, CloseableClient keepAlive, AtomicBoolean alive) {}

    private static final GetOption OLDEST = GetOption.builder()
            .isPrefix(true)
            .withSortField(GetOption.SortTarget.CREATE)
            .withSortOrder(GetOption.SortOrder.ASCEND)
            .withLimit(1)
            .build();

    private final Client client;
    private final Map<String, Hold> holds = new ConcurrentHashMap<>();

    JetcdAdapter(List<InetSocketAddress> members) {
        client = Client.builder().target("ip:///" + Server.hosts(members)).build();
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) throws Exception {
        long id = await(client.getLeaseClient().grant(lease.toSeconds())).getID();
        AtomicBoolean alive = new AtomicBoolean(true);
        var observer = Observers.<LeaseKeepAliveResponse>builder()
                .onError(error -> alive.set(false))
                .onCompleted(() -> alive.set(false))
                .build();
        holds.put(owner, new Hold(id, client.getLeaseClient().keepAlive(id, observer), alive));
        boolean granted = false;
        try {
            granted = lockUnlessTaken(name, id);
            return granted;
        } finally {
            if (!granted) {
                unlock(name, owner);
            }
        }
    }

    /** etcd's lock service always waits, so this method gives up when another lease is first in the queue. */
    private boolean lockUnlessTaken(String name, long lease) throws Exception {
        Future<LockResponse> lock = client.getLockClient().lock(ByteSequence.from(name, UTF_8), lease);
        for (int i = 0; i < Server.TIMEOUT_SECONDS * 10; i++) {
            try {
                lock.get(100, TimeUnit.MILLISECONDS);
                return true;
            } catch (TimeoutException waiting) {
                var oldest = await(client.getKVClient().get(ByteSequence.from(name + "/", UTF_8), OLDEST));
                if (oldest.getKvs().stream().anyMatch(key -> key.getLease() != lease)) {
                    return false;
                }
            }
        }
        throw new TimeoutException("etcd did not respond to the request for lock " + name);
    }

    private static <T> T await(Future<T> response) throws Exception {
        return response.get(Server.TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    @Override
    public boolean isHeld(String name, String owner) {
        Hold hold = holds.get(owner);
        return hold != null && hold.alive().get();
    }

    @Override
    public void unlock(String name, String owner) throws Exception {
        Hold hold = Objects.requireNonNull(holds.remove(owner));
        hold.keepAlive().close();
        await(client.getLeaseClient().revoke(hold.lease()));
    }

    @Override
    public void close() {
        client.close();
    }
}
