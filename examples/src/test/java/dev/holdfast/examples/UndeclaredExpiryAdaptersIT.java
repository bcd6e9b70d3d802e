package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Servers;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.StatefulRedisConnection;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Races a release with the expiry of locks that last longer than their authors have told the TCK. */
@Tag("full")
@Timeout(400)
@Isolated("selects checks with a system property")
class UndeclaredExpiryAdaptersIT {
    private static final String ONLY = "holdfast.tck.only";
    private static final String FAILED = "Mutual exclusion:    FAILED";

    private static Servers redis;
    private static RedisClient lettuce;

    @BeforeAll
    static void start() {
        redis = Servers.redis(1);
        lettuce = RedisClient.create();
        System.setProperty(ONLY, "G8_releaseRacesWithExpiry");
    }

    @AfterAll
    static void stop() {
        System.clearProperty(ONLY);
        lettuce.shutdown();
        redis.close();
    }

    static Stream<Arguments> constants() {
        return Stream.of("jedis", "lettuce")
                .flatMap(driver -> Stream.of(2, 5, 10, 30).map(seconds -> Arguments.of(driver, seconds)));
    }

    @ParameterizedTest
    @MethodSource("constants")
    void getThenDeleteFails(String driver, int seconds) {
        assertThatThrownBy(tck(driver, lease -> Duration.ofSeconds(seconds), false)::verify)
                .hasMessageContainingAll(FAILED, "request 2 of a release was held back", "AdapterTck.lease");
    }

    @ParameterizedTest
    @MethodSource("constants")
    void atomicUnlockPassesAndTheConstantIsNamed(String driver, int seconds) throws Exception {
        assertThat(tck(driver, lease -> Duration.ofSeconds(seconds), true).verify())
                .contains("1 check passed", "a constant expiry of about", "AdapterTck.lease");
    }

    @Test
    void getThenDeleteAlsoFailsWithinTheDriversTimeout() {
        assertThatThrownBy(tck("jedis", lease -> Duration.ofSeconds(5), false)::verify)
                .hasMessageFindingMatch("FAILED: +delayed request");
    }

    @Test
    void marginOnTheRequestedLeaseHidesNoBug() {
        assertThatThrownBy(tck("lettuce", lease -> lease.plusSeconds(4), false)::verify)
                .hasMessageContaining(FAILED);
    }

    @Test
    void declarationBelowTheConstantHidesNoBug() {
        assertThatThrownBy(tck("lettuce", lease -> Duration.ofSeconds(8), false).lease(Duration.ofSeconds(2))::verify)
                .hasMessageContaining(FAILED);
    }

    @Test
    void extensibleLockAlsoFailsWithinTheDriversTimeout() {
        assertThatThrownBy(withoutScripts(lease -> Duration.ofSeconds(5))::verify)
                .hasMessageFindingMatch("FAILED: +delayed request");
    }

    @Test
    void marginOnTheRequestedLeaseHidesNoBugInARenewal() {
        String selected = System.setProperty(ONLY, "G8_renewalRacesWithExpiry");
        try {
            assertThatThrownBy(withoutScripts(lease -> lease.plusSeconds(2))::verify)
                    .hasMessageContaining(FAILED);
        } finally {
            System.setProperty(ONLY, selected);
        }
    }

    @Test
    void refusedMeasurementIsRepeated() {
        assertThatThrownBy(refusingMeasurements(1)::verify).hasMessageContaining(FAILED);
    }

    @Test
    void raceWithAnUnmeasuredExpiryDoesNotPass() throws Exception {
        assertThat(refusingMeasurements(2).verify())
                .contains("The measurement of the expiry failed", "AdapterTck.lease")
                .doesNotContain("1 check passed");
    }

    /** Returns the TCK for GET then DEL with a constant expiry, on a lock that fails the first measurements. */
    private static AdapterTck refusingMeasurements(int count) {
        AtomicInteger refusals = new AtomicInteger(count);
        return AdapterTck.of("undeclared-refusing", redis.nodes().get(0).address(), proxy -> new LockAdapter() {
            private final LockAdapter lock = onLettuce(proxy, lease -> Duration.ofSeconds(5), false);
            private volatile boolean holdsLongLease;

            @Override
            public boolean tryLock(String name, String owner, Duration lease) throws Exception {
                // The measurement is the first client that requests a short lease while it holds a long one.
                boolean isLong = lease.toSeconds() >= 30;
                if (holdsLongLease && !isLong && refusals.getAndDecrement() > 0) {
                    return false;
                }
                holdsLongLease = isLong;
                return lock.tryLock(name, owner, lease);
            }

            @Override
            public void unlock(String name, String owner) throws Exception {
                holdsLongLease = false;
                lock.unlock(name, owner);
            }

            @Override
            public void close() throws Exception {
                lock.close();
            }
        });
    }

    /** Returns the TCK for a lock that checks its owner with a separate GET. */
    private static AdapterTck withoutScripts(UnaryOperator<Duration> expiry) {
        return AdapterTck.of("undeclared-extensible", redis.nodes().get(0).address(), proxy -> new LockAdapter() {
            private final SetNxAdapter lock = new SetNxAdapter(proxy);

            @Override
            public boolean tryLock(String name, String owner, Duration lease) {
                return lock.tryLock(name, owner, expiry.apply(lease));
            }

            @Override
            public boolean extend(String name, String owner, Duration lease) {
                return owner.equals(lock.redis.get(name))
                        && lock.redis.pexpire(name, expiry.apply(lease).toMillis()) == 1;
            }

            @Override
            public void unlock(String name, String owner) {
                if (owner.equals(lock.redis.get(name))) {
                    lock.redis.del(name);
                }
            }

            @Override
            public void close() {
                lock.close();
            }
        });
    }

    private static AdapterTck tck(String driver, UnaryOperator<Duration> expiry, boolean atomic) {
        return AdapterTck.of(
                "undeclared-" + driver,
                redis.nodes().get(0).address(),
                proxy -> driver.equals("jedis") ? onJedis(proxy, expiry, atomic) : onLettuce(proxy, expiry, atomic));
    }

    private static LockAdapter onJedis(InetSocketAddress proxy, UnaryOperator<Duration> expiry, boolean atomic) {
        SetNxAdapter lock = new SetNxAdapter(proxy);
        return new LockAdapter() {
            @Override
            public boolean tryLock(String name, String owner, Duration lease) {
                return lock.tryLock(name, owner, expiry.apply(lease));
            }

            @Override
            public void unlock(String name, String owner) {
                if (atomic) {
                    lock.unlock(name, owner);
                } else if (owner.equals(lock.redis.get(name))) {
                    lock.redis.del(name);
                }
            }

            @Override
            public void close() {
                lock.close();
            }
        };
    }

    private static LockAdapter onLettuce(InetSocketAddress proxy, UnaryOperator<Duration> expiry, boolean atomic) {
        StatefulRedisConnection<String, String> connection =
                lettuce.connect(RedisURI.create(proxy.getHostString(), proxy.getPort()));
        connection.setTimeout(Duration.ofSeconds(1));
        return new LockAdapter() {
            @Override
            public boolean tryLock(String name, String owner, Duration lease) {
                return connection.sync().set(name, owner, SetArgs.Builder.nx().px(expiry.apply(lease))) != null;
            }

            @Override
            public void unlock(String name, String owner) {
                if (atomic) {
                    String script = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0";
                    connection.sync().eval(script, ScriptOutputType.INTEGER, new String[] {name}, owner);
                } else if (owner.equals(connection.sync().get(name))) {
                    connection.sync().del(name);
                }
            }

            @Override
            public void close() {
                connection.close();
            }
        };
    }
}
