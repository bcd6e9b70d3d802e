package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;

/** One tick, at which every instance of an application starts the same jobs, each on its own thread. */
final class Tick {
    private static final int JOBS = 4;

    /** One instance of the application. */
    interface Instance {
        /** Returns whether this instance ran the job. */
        boolean run(String job) throws Exception;
    }

    private final String event;
    private final List<Exception> failures = new CopyOnWriteArrayList<>();
    private final List<List<CompletableFuture<Boolean>>> callsByJob;

    /** Starts the jobs, whose names begin with the event. */
    Tick(String event, List<Instance> instances) {
        this.event = event;
        this.callsByJob = IntStream.range(0, JOBS)
                .mapToObj(job -> instances.stream()
                        .map(instance -> start(instance, event + "-" + job))
                        .toList())
                .toList();
    }

    private CompletableFuture<Boolean> start(Instance instance, String job) {
        return Background.start(() -> {
            try {
                return instance.run(job);
            } catch (Exception e) {
                failures.add(e);
                return false;
            }
        });
    }

    /** Waits for the calls, and returns how often each job ran. */
    List<Long> runs() {
        return callsByJob.stream()
                .map(calls -> calls.stream().filter(CompletableFuture::join).count())
                .toList();
    }

    void assertEachJobRanOnce() {
        assertThat(runs())
                .as("runs at \"%s\", with the failures %s", event, failures)
                .containsOnly(1L);
    }

    @Override
    public String toString() {
        return event;
    }

    /** Returns an instance whose jobs end at once. The first job extends its lock before it ends. */
    static Instance shedLock(LockProvider provider, Duration atLeast) {
        return shedLock(provider, atLeast, CompletableFuture.completedFuture(true));
    }

    /** Lets the first job wait for the end of a fault before it extends its lock, because an extension is not retried. */
    static Instance shedLock(LockProvider provider, Duration atLeast, CompletableFuture<?> faultEnded) {
        Duration atMost = Duration.ofMinutes(10);
        return job -> {
            Optional<SimpleLock> lock = provider.lock(new LockConfiguration(Instant.now(), job, atMost, atLeast));
            if (lock.isPresent() && job.endsWith("-0")) {
                faultEnded.join();
                lock.get().extend(atMost.multipliedBy(2), atLeast).ifPresent(SimpleLock::unlock);
            } else {
                lock.ifPresent(SimpleLock::unlock);
            }
            return lock.isPresent();
        };
    }

    /** Returns the URI with the published ports, which a restart does not change. */
    static String stableUri(Servers servers) {
        String uri = servers.uri();
        for (Node node : servers.nodes()) {
            uri = uri.replace(LockOptions.show(node.address()), LockOptions.show(node.published()));
        }
        return uri;
    }
}
