package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests where, and for how long, the adapter retries the start of a task. */
class StartRetriesTest {
    private final VirtualTime time = new VirtualTime();

    /** The requests are the acquire and the inspections of the two extension locks. */
    @ParameterizedTest
    @CsvSource({"0, 0", "1, 0", "2, 0", "0, 5", "0, 60", "1, 60", "2, 60"})
    void aTaskStartsAlthoughTheServerStallsAfterAnyRequest(int answered, int atLeast) throws Exception {
        assertThat(startsThroughAStall(MemoryServer.durable(time), answered, atLeast))
                .isTrue();
    }

    @Test
    void aServerThatLosesItsLocksAtARestartGetsNoRetry() {
        assertThatThrownBy(() -> startsThroughAStall(MemoryServer.create(time), 0, 60))
                .isInstanceOf(LockUnavailableException.class);
    }

    /** ShedLock's own providers repeat such a tick too. */
    @ParameterizedTest
    @CsvSource({"0, true", "30, false"})
    void anInstanceThatAloneIsCutOffRepeatsTheTickUnlessLockAtLeastForCoversThat(int atLeast, boolean repeats)
            throws Exception {
        MemoryServer server = MemoryServer.durable(time);
        MemoryServer.Link link = server.link();
        boolean started = time.run(() -> {
            try (LockClient late = open(link);
                    LockClient punctual = open(server.link())) {
                link.cut();
                time.schedule(
                        link::mend, time.nanoTime() + Duration.ofSeconds(8).toNanos());
                new HoldfastLockProvider(punctual)
                        .lock(job(atLeast))
                        .orElseThrow()
                        .unlock();
                return new HoldfastLockProvider(late).lock(job(atLeast)).isPresent();
            }
        });
        assertThat(started).isEqualTo(repeats);
    }

    private LockClient open(MemoryServer.Link link) {
        return LockClient.open(MemoryLockProvider.on(link), LockOptions.parse("memory:"), time);
    }

    private static LockConfiguration job(int atLeastSeconds) {
        return new LockConfiguration(Instant.now(), "job", Duration.ofHours(1), Duration.ofSeconds(atLeastSeconds));
    }

    private boolean startsThroughAStall(MemoryServer server, int answered, int atLeast) throws Exception {
        MemoryServer.Link link = server.link();
        return time.run(() -> {
            try (LockClient client = open(link)) {
                link.holdRequestsAfter(answered);
                time.schedule(
                        link::deliver, time.nanoTime() + Duration.ofSeconds(5).toNanos());
                return new HoldfastLockProvider(client).lock(job(atLeast)).isPresent();
            }
        });
    }

    /** Like a client of Galera, a client that has not connected claims no exclusion through a restart. */
    @ParameterizedTest
    @CsvSource({
        "mysql, /app?, 20, 10",
        "mysql, /app?, 600, 15",
        "mysql, /app?, 0, 0",
        "mysql, /app?lease-table=false&, 20, 0",
        "redis, ?, 20, 0"
    })
    void theLimitFollowsTheBackendAndLockAtMostFor(String scheme, String options, int atMost, int expected)
            throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getByName("localhost"));
                LockClient client = LockProviders.open(
                        scheme + "://app:secret@localhost:" + silent.getLocalPort() + options + "connect=lazy")) {
            long from = System.nanoTime();
            Duration remaining = new StartRetries(client, Duration.ofSeconds(atMost)).remaining();
            Duration limit = Duration.ofSeconds(expected);
            assertThat(remaining).isBetween(limit.minusNanos(System.nanoTime() - from), limit);
        }
    }
}
