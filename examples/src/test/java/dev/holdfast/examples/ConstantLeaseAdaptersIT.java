package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Servers;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.SetParams;

/** Runs locks that ignore the requested lease, and expire after a constant time or never. */
@Tag("full")
@Timeout(400)
@Isolated("selects checks with a system property")
class ConstantLeaseAdaptersIT {
    private static final String ONLY = "holdfast.tck.only";
    private static final Duration EXPIRY = Duration.ofSeconds(3);

    private static Servers redis;

    @BeforeAll
    static void start() {
        redis = Servers.redis(1);
    }

    @AfterAll
    static void stop() {
        redis.close();
    }

    @AfterEach
    void selectAllChecks() {
        System.clearProperty(ONLY);
    }

    private static InetSocketAddress server() {
        return redis.nodes().get(0).address();
    }

    @Test
    void declaredConstantPasses() throws Exception {
        assertThat(AdapterTck.of("constant", server(), Constant.class)
                        .lease(EXPIRY)
                        .verify())
                .contains("Mutual exclusion:    passed", "Safe under every condition that was tested.")
                .containsPattern("passed: [^:]*stale unlock[^:]*timed-out request[^:]*client clock");
    }

    @Test
    void undeclaredConstantIsNamedAndNotAccused() {
        assertThatThrownBy(AdapterTck.of("undeclared", server(), Constant.class)::verify)
                .hasMessageContainingAll("No verdict", "a constant expiry of about 3 s", "AdapterTck.lease")
                .hasMessageNotContainingAny("FAILED", "two holders", "Usual cause");
    }

    @Test
    void declarationAboveTheConstantFails() {
        System.setProperty(ONLY, "L1_eachOfManyLeasesIsKept");
        assertThatThrownBy(AdapterTck.of("overstated", server(), Constant.class).lease(EXPIRY.plusSeconds(1))::verify)
                .hasMessageContaining("Unsafe even if nothing fails");
    }

    @Test
    void declarationFarBelowTheConstantIsNamed() {
        System.setProperty(ONLY, "L1_serverHoldsForTheWholeLease");
        AdapterTck tck = AdapterTck.of("understated", server(), at -> new SetNxAdapter(at) {
            @Override
            public boolean tryLock(String name, String owner, Duration lease) {
                return super.tryLock(name, owner, Duration.ofSeconds(12));
            }
        });
        assertThatThrownBy(tck.lease(Duration.ofSeconds(1))::verify)
                .hasMessageContainingAll("the lock expired after about", "but 1 s was declared");
    }

    /** The next holder's lease ends soon, so a late probe would find nothing. */
    @ParameterizedTest
    @CsvSource({
        "delete, L9, stale unlock",
        "delete, G1_underLateRequest, timed-out request",
        "get-then-delete, G8_releaseRacesWithExpiry, delayed request",
        "cleanup-deletes, G1_underLateRequest, timed-out request",
        "timeout-is-a-grant, G1_underClientPartition, client partition",
        "thread-owner, G8_timedOutRequestRacesWithTheSameCaller, timed-out request"
    })
    void constantHidesNoBug(String bug, String check, String condition) {
        System.setProperty(ONLY, check);
        assertThatThrownBy(AdapterTck.of("constant-" + bug, server(), Buggy.class, bug)
                        .lease(EXPIRY)::verify)
                .hasMessageContaining("Mutual exclusion:    FAILED")
                .hasMessageFindingMatch("FAILED: +" + condition);
    }

    /** Eight refusals in a row would outlast the leases that can prove exclusion. The lease allows for a slow restart. */
    @ParameterizedTest
    @CsvSource({"8, a pool", "30, one connection"})
    void slowRefusalsLeaveTimeToTestACrash(int leaseSeconds, String connections) throws Exception {
        System.setProperty(ONLY, "G1_underServerRestart");
        try (Servers durable = Servers.redis(1, "--appendonly", "yes", "--appendfsync", "always")) {
            assertThat(AdapterTck.of("slow-refusal", durable.nodes(), SlowToRefuse.class, connections)
                            .lease(Duration.ofSeconds(leaseSeconds))
                            .verify())
                    .containsPattern("passed: [^:]*server crash");
        }
    }

    @Test
    void lockThatNeverExpiresGetsOneMessage() {
        assertThatThrownBy(AdapterTck.of("no-expiry", server(), Buggy.class, "no-expiry")::verify)
                .hasMessageNotContainingAny("Timed out", "Raise those timeouts", "Failed:")
                .message()
                .containsOnlyOnce("the lock never expires");
    }

    static class Constant implements LockAdapter {
        final SetNxAdapter lock;

        Constant(InetSocketAddress server) {
            lock = new SetNxAdapter(server);
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            return lock.tryLock(name, owner, EXPIRY);
        }

        @Override
        public void unlock(String name, String owner) {
            lock.unlock(name, owner);
        }

        @Override
        public void close() {
            lock.close();
        }
    }

    static final class SlowToRefuse extends Constant {
        private final Semaphore connections;

        SlowToRefuse(InetSocketAddress server, String connections) {
            super(server);
            this.connections = new Semaphore(connections.equals("a pool") ? 100 : 1, true);
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            connections.acquireUninterruptibly();
            try {
                boolean granted = lock.tryLock(name, owner, lease);
                if (!granted) {
                    LockSupport.parkNanos(Duration.ofMillis(1100).toNanos());
                }
                return granted;
            } finally {
                connections.release();
            }
        }
    }

    static final class Buggy extends Constant {
        private static final ThreadLocal<String> THREAD_ID =
                ThreadLocal.withInitial(() -> UUID.randomUUID().toString());
        private final String bug;

        Buggy(InetSocketAddress server, String bug) {
            super(server);
            this.bug = bug;
        }

        private String id(String owner) {
            return bug.equals("thread-owner") ? THREAD_ID.get() : owner;
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            try {
                return bug.equals("no-expiry")
                        ? lock.redis.set(name, owner, SetParams.setParams().nx()) != null
                        : super.tryLock(name, id(owner), lease);
            } catch (JedisException e) {
                if (bug.equals("cleanup-deletes")) {
                    lock.redis.del(name);
                }
                return bug.equals("timeout-is-a-grant") && e.getCause() instanceof SocketTimeoutException;
            }
        }

        @Override
        public void unlock(String name, String owner) {
            if (bug.equals("delete") || (bug.equals("get-then-delete") && owner.equals(lock.redis.get(name)))) {
                lock.redis.del(name);
            } else {
                super.unlock(name, id(owner));
            }
        }
    }
}
