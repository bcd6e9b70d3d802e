package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import java.io.BufferedReader;
import java.io.OutputStream;
import java.lang.ref.Reference;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.LogManager;

/**
 * Measures how long waiters are blocked after a holder's process is killed. One child process holds several locks for
 * each peer, acquired at different points of the renewal cycle.
 */
public final class CrashRecovery {
    private static final int LOCKS = 5;
    private static final String READY = "holding";

    private CrashRecovery() {}

    private record Waiter(Peer peer, AtomicLong grantedAt) {}

    static void measure(List<Deployment> deployments, Results results) throws Exception {
        // Some peers never renew, so slow steps must not come between the holder's grants and its kill.
        Map<Peer.Client, Peer> clients = new LinkedHashMap<>();
        for (Deployment deployment : deployments) {
            for (Peer peer : deployment.suite().killedHolders()) {
                clients.put(deployment.openClient(peer), peer);
            }
        }
        Process holder = ChildJvm.start(
                CrashRecovery.class, deployments.stream().map(Deployment::uri).toList(), "-XX:TieredStopAtLevel=1");
        try (BufferedReader output = holder.inputReader(StandardCharsets.UTF_8)) {
            if (!READY.equals(output.readLine())) {
                throw new IllegalStateException("The child process failed to acquire its locks");
            }
            List<Waiter> waiters = new ArrayList<>();
            List<CompletableFuture<Void>> threads = new ArrayList<>();
            for (Map.Entry<Peer.Client, Peer> client : clients.entrySet()) {
                for (int i = 0; i < LOCKS; i++) {
                    String name = lockName(i);
                    Waiter waiter = new Waiter(client.getValue(), new AtomicLong());
                    waiters.add(waiter);
                    threads.add(Threads.start(() -> {
                        try (AutoCloseable lock = client.getKey().lock(name)) {
                            waiter.grantedAt.set(System.nanoTime());
                        }
                    }));
                }
            }
            // Gives the waiters time to queue. A grant before the kill counts as a violation.
            LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
            long killedAt = System.nanoTime();
            holder.destroyForcibly();
            Threads.join(threads);
            for (Waiter waiter : waiters) {
                long blocked = waiter.grantedAt.get() - killedAt;
                results.addViolations(waiter.peer, blocked < 0 ? 1 : 0);
                results.add(waiter.peer, null, Map.of(Metric.RECOVERY, blocked / 1e9));
            }
        } finally {
            holder.destroyForcibly();
            for (Peer.Client client : clients.keySet()) {
                client.close();
            }
        }
    }

    private static String lockName(int i) {
        return "killed-" + i;
    }

    /** Runs the child process. Holds locks on the servers of each URI until it is killed or input ends. */
    public static void main(String[] args) throws Exception {
        LogManager.getLogManager().reset();
        List<Peer.Client> clients = new ArrayList<>();
        for (String uri : ChildJvm.arguments()) {
            LockOptions servers = LockOptions.parse(uri);
            for (Peer peer : Suite.named(servers.scheme()).orElseThrow().killedHolders()) {
                clients.add(peer.opener().open(servers));
            }
        }
        for (Peer.Client client : clients) {
            client.lock("warm-up").close();
        }
        List<AutoCloseable> leases = new ArrayList<>();
        for (int i = 0; i < LOCKS; i++) {
            for (Peer.Client client : clients) {
                leases.add(client.lock(lockName(i)));
            }
            LockSupport.parkNanos(Peer.LEASE.toNanos() / 3 / LOCKS);
        }
        System.out.println(READY);
        try {
            System.in.transferTo(OutputStream.nullOutputStream());
        } finally {
            Reference.reachabilityFence(leases);
        }
        System.exit(1);
    }
}
