package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Reads the servers' versions in the background, so that a silent server delays no probe. A host keeps its versions
 * while it reports none, so an outage does not change the guarantees. This class is thread-safe.
 */
final class ServerVersions {
    /** Longer than the interval of probes, because a server logs every {@code srvr} command. */
    private static final long READ_INTERVAL = Duration.ofMinutes(1).toNanos();

    private static final long MAX_WAIT = Duration.ofMillis(250).toNanos();

    private final ServerSurvey survey;
    private final TimeSource time;
    private final Runnable onChange;
    private final Map<InetSocketAddress, Set<String>> byHost = new ConcurrentHashMap<>();
    private volatile CompletableFuture<?> reading = CompletableFuture.completedFuture(null);
    private volatile long nextReadAt;

    ServerVersions(ServerSurvey survey, TimeSource time, Runnable onChange) {
        this.survey = survey;
        this.time = time;
        this.onChange = onChange;
        nextReadAt = time.nanoTime();
    }

    /** Makes the next read due now, because a server may have restarted with another version. */
    void expire() {
        nextReadAt = time.nanoTime();
    }

    /** Starts a read if one is due. Other hosts are forgotten after the read, which may find their servers again. */
    void refresh(List<InetSocketAddress> hosts) {
        if (Deadlines.hasPassed(time, nextReadAt)) {
            nextReadAt = time.nanoTime() + READ_INTERVAL;
            CompletableFuture<?>[] reads = hosts.stream()
                    .map(host -> CompletableFuture.runAsync(() -> read(host), time::execute))
                    .toArray(CompletableFuture<?>[]::new);
            reading =
                    CompletableFuture.allOf(reads).thenRun(() -> byHost.keySet().retainAll(hosts));
        }
    }

    private void read(InetSocketAddress host) {
        Set<String> versions = survey.versions(host);
        if (!versions.isEmpty() && !versions.equals(byHost.put(host, versions))) {
            onChange.run();
        }
    }

    /** Waits briefly for a running read. A later response still counts. */
    void awaitRead() throws InterruptedException {
        time.await(reading, time.nanoTime() + MAX_WAIT);
    }

    /** Returns the versions, such as 3.9.4, of each host that has reported any. */
    List<Set<String>> known() {
        return List.copyOf(byHost.values());
    }
}
