package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads the servers' versions in the background, so that a silent server delays no probe. A host keeps its versions
 * while one of its servers is silent, so an outage does not change the guarantees. This class is thread-safe.
 */
final class ServerVersions {
    /** Longer than the interval of probes, because a server logs every {@code srvr} command. */
    private static final long READ_INTERVAL = Duration.ofMinutes(1).toNanos();

    private static final long MAX_WAIT = Duration.ofMillis(250).toNanos();

    /** The servers behind one name, and the versions among them. */
    private record Host(int servers, Set<String> versions) {
        Host after(Host reading) {
            return reading.servers >= servers
                    ? reading
                    : new Host(
                            servers,
                            Stream.concat(versions.stream(), reading.versions.stream())
                                    .collect(Collectors.toSet()));
        }
    }

    private final Function<InetSocketAddress, List<String>> survey;
    private final TimeSource time;
    private final Runnable onChange;
    private final Map<InetSocketAddress, Host> byHost = new ConcurrentHashMap<>();
    private volatile CompletableFuture<?> reading = CompletableFuture.completedFuture(null);
    private volatile long nextReadAt;

    ServerVersions(Function<InetSocketAddress, List<String>> survey, TimeSource time, Runnable onChange) {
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
        List<String> versions = survey.apply(host);
        Host before = byHost.get(host);
        if (!byHost.merge(host, new Host(versions.size(), Set.copyOf(versions)), Host::after)
                .equals(before)) {
            onChange.run();
        }
    }

    /** Waits briefly for a running read. A later response still counts. */
    void awaitRead() throws InterruptedException {
        time.await(reading, time.nanoTime() + MAX_WAIT);
    }

    /** Returns the possible versions, such as 3.9.4, of each voter that has reported one. */
    List<Set<String>> known() {
        return byHost.values().stream()
                .flatMap(host -> Collections.nCopies(host.servers(), host.versions()).stream())
                .toList();
    }
}
