package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.exceptions.JedisException;

/** Runs a Redis lock that renews itself, and variants of it, through the adapter. */
@Tag("full")
@Timeout(200)
@Isolated("selects checks with a system property")
class WatchdogAdaptersIT {
    private static final String ONLY = "holdfast.tck.only";
    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Node REDIS =
            Node.of("redis", "redis:8.0", 6379, Ready.answering("PING\r\n", "+PONG"), container -> {});

    @BeforeAll
    static void start() {
        REDIS.start();
    }

    @AfterAll
    static void stop() {
        REDIS.close();
    }

    @AfterEach
    void selectAllChecks() {
        System.clearProperty(ONLY);
    }

    private static String verify(String name, LockAdapter.Connector connector) throws InterruptedException {
        return AdapterTck.of(name, REDIS.address(), connector).watchdog(LEASE).verify();
    }

    @Test
    void watchdogPassesButARestartWithoutItsDataIsReported() throws Exception {
        Duration longerThanARestart = Duration.ofSeconds(4);
        assertThat(AdapterTck.of("watchdog", REDIS.address(), Watchdog.class)
                        .watchdog(longerThanARestart)
                        .node(REDIS)
                        .verify())
                .startsWith("Mutual exclusion:    passed")
                .contains("Safe unless a server crashes.");
    }

    @Test
    void watchdogThatDoesNotRenewFails() {
        System.setProperty(ONLY, "N1_renewedLeaseIsKept");
        assertThatThrownBy(() -> verify("sleeping-watchdog", server -> new Watchdog(server) {
                    @Override
                    void renew(String name, String owner, Duration lease) {}
                }))
                .hasMessageContainingAll("Mutual exclusion:    FAILED", "Unsafe even if nothing fails.");
    }

    @Test
    void unlockThatStopsAllRenewalsFails() {
        System.setProperty(ONLY, "N1_renewedLeaseIsKept");
        assertThatThrownBy(() -> verify("shared-watchdog", server -> new Watchdog(server) {
                    @Override
                    public void unlock(String name, String owner) {
                        renewals.values().forEach(renewal -> renewal.cancel(false));
                        super.unlock(name, owner);
                    }
                }))
                .hasMessageContaining("Mutual exclusion:    FAILED");
    }

    @Test
    void isHeldThatIgnoresAPartitionFails() {
        System.setProperty(ONLY, "G1_underClientPartition");
        assertThatThrownBy(() -> verify("trusting-watchdog", server -> new Watchdog(server) {
                    @Override
                    public boolean isHeld(String name, String owner) {
                        return renewals.containsKey(owner);
                    }
                }))
                .hasMessageContainingAll("Mutual exclusion:    FAILED", "a client is partitioned");
    }

    @Test
    void isHeldThatTurnsTrueAgainAfterAReconnectFails() {
        System.setProperty(ONLY, "L9_lateReleaseOfAnExpiredHoldChecksTheOwner");
        assertThatThrownBy(() -> verify("reviving-watchdog", server -> new Watchdog(server) {
                    private volatile long respondedAt;

                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        respondedAt = System.nanoTime();
                        return super.tryLock(name, owner, lease);
                    }

                    @Override
                    void renew(String name, String owner, Duration lease) {
                        long sentAt = System.nanoTime();
                        super.renew(name, owner, lease);
                        respondedAt = sentAt;
                    }

                    @Override
                    public boolean isHeld(String name, String owner) {
                        return renewals.containsKey(owner) && System.nanoTime() - respondedAt < LEASE.toNanos() * 3 / 4;
                    }
                }))
                .hasMessageContainingAll("Mutual exclusion:    FAILED", "holds it again after reconnecting");
    }

    @Test
    void watchdogThatEndsAtItsFirstErrorFails() {
        System.setProperty(ONLY, "G1_underConnectionReset");
        assertThatThrownBy(() -> verify("fragile-watchdog", server -> new Watchdog(server) {
                    @Override
                    void renew(String name, String owner, Duration lease) {
                        try {
                            if (!extend(name, owner, lease)) {
                                renewals.get(owner).cancel(false);
                            }
                        } catch (JedisException e) {
                            renewals.get(owner).cancel(false);
                        }
                    }

                    /** Leaves the timer to fire again, as in lock4j, so that a released lock also sends a renewal. */
                    @Override
                    public void unlock(String name, String owner) {
                        new SetNxLock(redis).release(name, owner);
                    }
                }))
                .hasMessageContainingAll("Unsafe if a connection is reset.", "momentary reset");
    }

    @Test
    void lateUnlockOfAReentrantLockFails() {
        System.setProperty(ONLY, "G8_timedOutRequestRacesWithTheSameCaller");
        assertThatThrownBy(() -> AdapterTck.of("redisson-watchdog", REDIS.address(), FencedLock::new)
                        .watchdog(FencedLock.TIMEOUT)
                        .verify())
                .hasMessageContainingAll("Unsafe if a request outlives its timeout.", "of a release was held back");
    }

    /** The locks expire in the stall and go to the rival, which is not the fault of the watchdog. */
    @Test
    void stalledServerIsNoViolation() {
        System.setProperty(ONLY, "N1_renewedLeaseIsKept");
        AtomicInteger calls = new AtomicInteger();
        LockAdapter.Connector stalling = server -> new Watchdog(server) {
            @Override
            void renew(String name, String owner, Duration lease) {
                // Only the check holds three locks. On a slow machine, the TCK's preparation also sees a renewal.
                if (renewals.size() >= 3 && calls.incrementAndGet() == 1) {
                    // Longer than the lease, and shorter than the timeout of Jedis.
                    redis.executeCommand(new CommandArguments(Protocol.Command.CLIENT)
                            .add("PAUSE")
                            .add(1500));
                }
                super.renew(name, owner, lease);
            }
        };
        AdapterTck tck =
                AdapterTck.of("stalled-watchdog", REDIS.address(), stalling).watchdog(Duration.ofSeconds(1));
        assertThatThrownBy(tck::verify).hasMessageContainingAll("Mutual exclusion:    not tested", "A lost");
    }

    private static class Watchdog extends SetNxAdapter {
        final Map<String, Future<?>> renewals = new ConcurrentHashMap<>();
        private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

        Watchdog(InetSocketAddress server) {
            super(server);
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            if (!super.tryLock(name, owner, lease)) {
                return false;
            }
            long period = lease.toMillis() / 3;
            Runnable renewal = () -> {
                try {
                    renew(name, owner, lease);
                } catch (JedisException e) {
                    // The next renewal may succeed.
                }
            };
            renewals.put(owner, timer.scheduleWithFixedDelay(renewal, period, period, TimeUnit.MILLISECONDS));
            return true;
        }

        void renew(String name, String owner, Duration lease) {
            extend(name, owner, lease);
        }

        @Override
        public void unlock(String name, String owner) {
            renewals.remove(owner).cancel(false);
            super.unlock(name, owner);
        }

        @Override
        public void close() {
            timer.shutdownNow();
            super.close();
        }
    }

    /** Redisson's {@code RFencedLock} with its watchdog. */
    private static final class FencedLock implements LockAdapter {
        /** Outlasts Redisson's response timeout, after which its pool hands out a blocked connection again. */
        static final Duration TIMEOUT = Duration.ofSeconds(3);

        private final RedissonClient redisson;

        FencedLock(InetSocketAddress server) {
            Config config = new Config().setNettyThreads(2).setLockWatchdogTimeout(TIMEOUT.toMillis());
            config.useSingleServer()
                    .setAddress("redis://" + server.getHostString() + ":" + server.getPort())
                    .setConnectionMinimumIdleSize(1);
            redisson = Redisson.create(config);
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            return redisson.getFencedLock(name).tryLockAndGetToken(0, TimeUnit.SECONDS) != null;
        }

        @Override
        public void unlock(String name, String owner) {
            redisson.getFencedLock(name).unlock();
        }

        @Override
        public void close() {
            redisson.shutdown(0, 2, TimeUnit.SECONDS);
        }
    }
}
