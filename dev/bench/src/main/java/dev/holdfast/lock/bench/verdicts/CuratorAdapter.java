package dev.holdfast.lock.bench.verdicts;

import dev.holdfast.lock.tck.LockAdapter;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.ExponentialBackoffRetry;

/** Curator's {@code InterProcessMutex}. A holder stops when the connection is suspended or lost, as Curator advises. */
final class CuratorAdapter implements LockAdapter {
    private record Hold(InterProcessMutex mutex, int disconnections) {}

    private final CuratorFramework curator;
    private final AtomicInteger disconnections = new AtomicInteger();
    private final Map<String, Hold> holds = new ConcurrentHashMap<>();

    CuratorAdapter(List<InetSocketAddress> servers) throws InterruptedException {
        int millis = (int) Subject.SESSION.toMillis();
        curator = CuratorFrameworkFactory.builder()
                .connectString(Server.hosts(servers))
                .sessionTimeoutMs(millis)
                .connectionTimeoutMs(millis)
                .retryPolicy(new ExponentialBackoffRetry(100, 3))
                .ensembleTracker(false) // The client must stay behind the proxy.
                .build();
        curator.getConnectionStateListenable().addListener((client, state) -> {
            if (!state.isConnected()) {
                disconnections.incrementAndGet();
            }
        });
        curator.start();
        curator.blockUntilConnected(millis, TimeUnit.MILLISECONDS);
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) throws Exception {
        Hold hold = new Hold(new InterProcessMutex(curator, "/" + name), disconnections.get());
        return hold.mutex().acquire(0, TimeUnit.MILLISECONDS) && holds.put(owner, hold) == null;
    }

    @Override
    public boolean isHeld(String name, String owner) {
        Hold hold = holds.get(owner);
        return hold != null && hold.disconnections() == disconnections.get();
    }

    @Override
    public void unlock(String name, String owner) throws Exception {
        Objects.requireNonNull(holds.remove(owner)).mutex().release();
    }

    @Override
    public void close() {
        curator.close();
    }
}
