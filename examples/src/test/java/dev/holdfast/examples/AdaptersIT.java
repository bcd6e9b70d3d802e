package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import redis.clients.jedis.AbstractPipeline;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.Response;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.SetParams;

/** Runs the adapter examples, and variants with well-known bugs, on a real Redis. */
@Timeout(120)
class AdaptersIT {
    private static final Node REDIS =
            Node.of("redis", "redis:8.0", 6379, Ready.answering("PING\r\n", "+PONG"), container -> {});

    private static final String SEPARATE_EXPIRY = "Usual cause: the expiry is set apart from the grant";
    private static final String ONLY = "holdfast.tck.only";
    private static final String TIMEOUT = "holdfast.tck.timeout";

    @AfterEach
    void clearProperties() {
        System.clearProperty(ONLY);
        System.clearProperty(TIMEOUT);
    }

    @BeforeAll
    static void start() {
        REDIS.start();
    }

    @AfterAll
    static void stop() {
        REDIS.close();
    }

    private static String verify(String name, LockAdapter.Connector connector) throws InterruptedException {
        return AdapterTck.of(name, REDIS.address(), connector).verify();
    }

    @Test
    void setNxLockPasses() throws Exception {
        assertThat(verify("setnx", SetNxAdapter::new))
                .startsWith("Mutual exclusion:    passed")
                .contains("Node-loss tolerance: not tested", "Token monotonicity:  not tested");
    }

    @Tag("full")
    @Test
    void lockThatAnswersBusyWithoutARequestPasses() throws Exception {
        Map<String, Long> heldUntil = new ConcurrentHashMap<>();
        System.setProperty(ONLY, "G1_underConnectionResetAtEachRequest");
        String verdict = verify("local-guard", server -> new SetNxAdapter(server) {
            @Override
            public boolean tryLock(String name, String owner, Duration lease) {
                long now = System.nanoTime();
                if (heldUntil.getOrDefault(name, now) - now > 0 || !super.tryLock(name, owner, lease)) {
                    return false;
                }
                heldUntil.put(name, now + lease.toNanos());
                return true;
            }

            @Override
            public void unlock(String name, String owner) {
                heldUntil.remove(name);
                super.unlock(name, owner);
            }
        });
        assertThat(verdict).contains("1 check passed");
    }

    /** The owner of an {@code RLock} is a thread, so a late unlock also fits that thread's next acquisition. */
    @Tag("full")
    @Test
    void redissonLockFailsOnlyWhenARequestOutlivesItsTimeout() {
        assertThatThrownBy(() -> AdapterTck.of("redisson-rlock", REDIS.address(), RedissonAdapter.class)
                        .verify())
                .hasMessageContainingAll(
                        "Mutual exclusion:    FAILED",
                        "Safe unless a request outlives its timeout.\nUsual cause: several acquisitions share an owner ID",
                        "request 1 of a release was held back",
                        "the same caller");
    }

    @Tag("full")
    @Test
    void expiryByTheClientsClockFailsInChildProcesses() {
        assertThatThrownBy(() -> AdapterTck.of("client-clock", REDIS.address(), ClientClock.class, "expiry:")
                        .verify())
                .hasMessageContainingAll(
                        "Mutual exclusion:    FAILED",
                        "Safe unless a client's clock is wrong.\nUsual cause: the expiry depends on a client's clock");
    }

    /** Stores the end of the lease as a time of the client's wall clock. */
    static final class ClientClock implements LockAdapter {
        private final RedisClient redis;
        private final String prefix;

        ClientClock(InetSocketAddress server, String prefix) {
            redis = RedisClient.create(server.getHostString(), server.getPort());
            this.prefix = prefix;
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            long now = System.currentTimeMillis();
            String script = "if tonumber(redis.call('HGET', KEYS[1], 'end') or 0) > tonumber(ARGV[1]) then return 0 end"
                    + " redis.call('HSET', KEYS[1], 'end', ARGV[2], 'owner', ARGV[3]) return 1";
            return redis.eval(
                            script,
                            List.of(prefix + name),
                            List.of(String.valueOf(now), String.valueOf(now + lease.toMillis()), owner))
                    .equals(1L);
        }

        @Override
        public void unlock(String name, String owner) {
            redis.eval(
                    "if redis.call('HGET', KEYS[1], 'owner') == ARGV[1] then redis.call('DEL', KEYS[1]) end",
                    List.of(prefix + name),
                    List.of(owner));
        }

        @Override
        public void close() {
            redis.close();
        }
    }

    @Tag("full")
    @Test
    void ownerThatIsUniqueOnlyWithinAJvmFailsInChildProcesses() {
        assertThatThrownBy(() -> AdapterTck.of("counted-owner", REDIS.address(), CountedOwner.class)
                        .verify())
                .hasMessageContainingAll(
                        "Mutual exclusion:    FAILED",
                        "the process P had released its lost lease",
                        "Usual cause: several acquisitions share");
    }

    static final class CountedOwner extends SetNxAdapter {
        private static final AtomicLong COUNTER = new AtomicLong();
        private final Map<String, String> ids = new ConcurrentHashMap<>();

        CountedOwner(InetSocketAddress server) {
            super(server);
        }

        private String id(String owner) {
            return ids.computeIfAbsent(owner, unused -> String.valueOf(COUNTER.incrementAndGet()));
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            return super.tryLock(name, id(owner), lease);
        }

        @Override
        public boolean extend(String name, String owner, Duration lease) {
            return super.extend(name, id(owner), lease);
        }

        @Override
        public void unlock(String name, String owner) {
            super.unlock(name, id(owner));
        }
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({
        "G8_timedOutRequestRacesWithTheSameCaller, the late request has freed the lock",
        "L9, has released its lost lease"
    })
    void ownerPerLeaseLengthFailsAndOwnerPerAcquisitionPasses(String check, String cause) throws Exception {
        System.setProperty(ONLY, check);
        assertThatThrownBy(() -> verify("owner-per-length", server -> new InstancePerLease(server, false)))
                .hasMessageContainingAll("Mutual exclusion:    FAILED", "evidence: two holders", cause);
        assertThat(verify("instance-per-length", server -> new InstancePerLease(server, true)))
                .contains("1 check passed");
    }

    /** Adapts a library whose instances each have one lease length, an ID and their own connections. */
    private static final class InstancePerLease implements LockAdapter {
        private record Owner(SetNxAdapter instance, String id) {}

        private final Map<Duration, Owner> instances = new ConcurrentHashMap<>();
        private final Map<String, Owner> owners = new ConcurrentHashMap<>();
        private final InetSocketAddress server;
        private final boolean uniqueOwners;

        InstancePerLease(InetSocketAddress server, boolean uniqueOwners) {
            this.server = server;
            this.uniqueOwners = uniqueOwners;
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            Owner shared = instances.computeIfAbsent(lease, length -> new Owner(new SetNxAdapter(server), owner));
            Owner actual = uniqueOwners ? new Owner(shared.instance(), owner) : shared;
            owners.put(owner, actual);
            return actual.instance().tryLock(name, actual.id(), lease);
        }

        @Override
        public void unlock(String name, String owner) {
            Owner actual = owners.remove(owner);
            actual.instance().unlock(name, actual.id());
        }

        @Override
        public void close() {
            instances.values().forEach(owner -> owner.instance().close());
        }
    }

    @Tag("full")
    @Test
    void lockThatRejectsUnusualLeasesPasses() throws Exception {
        assertThat(verify("limited-lease", server -> new SetNxAdapter(server) {
                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        return Math.toIntExact(lease.toMillis()) >= 1000 && super.tryLock(name, owner, lease);
                    }
                }))
                .startsWith("Mutual exclusion:    passed");
    }

    @Test
    void isHeldThatAsksTheServerIsRejected() {
        assertThatThrownBy(() -> verify("remote-is-held", server -> new SetNxAdapter(server) {
                    @Override
                    public boolean isHeld(String name, String owner) {
                        return owner.equals(redis.get(name));
                    }
                }))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("isHeld sends a request");
    }

    @Test
    void classWithoutTheConstructorIsRejected() {
        assertThatThrownBy(() -> AdapterTck.of("setnx", REDIS.address(), SetNxAdapter.class, "surplus"))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("(InetSocketAddress, String)");
    }

    @Test
    void adapterThatBypassesTheProxyIsRejected() {
        assertThatThrownBy(() -> verify("direct", proxy -> new SetNxAdapter(REDIS.address())))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("does not use the address");
    }

    @Test
    void adapterThatFailsOverPastTheProxyGetsNoVerdictOnNetworkFaults() throws Exception {
        System.setProperty(ONLY, "G1_underConnectionReset");
        assertThat(verify("discovering", proxy -> new SetNxAdapter(proxy) {
                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        try {
                            return super.tryLock(name, owner, lease);
                        } catch (JedisException e) {
                            try (SetNxAdapter direct = new SetNxAdapter(REDIS.address())) {
                                return direct.tryLock(name, owner, lease);
                            }
                        }
                    }
                }))
                .containsOnlyOnce("No network fault was judged")
                .contains("0 checks passed");
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({"1, the first use of the adapter timed out", "5, the check timed out"})
    void blockedAdapterEndsAtTheLimitWithItsStack(int blockedClient, String message) {
        System.setProperty(ONLY, "E3");
        System.setProperty(TIMEOUT, "5");
        AtomicLong clients = new AtomicLong();
        Semaphore testEnded = new Semaphore(0);
        try {
            assertThatThrownBy(() -> verify("blocked", proxy -> {
                        if (clients.incrementAndGet() == blockedClient) {
                            testEnded.acquireUninterruptibly();
                        }
                        return new SetNxAdapter(proxy);
                    }))
                    .hasMessageContainingAll(message, "Semaphore.acquireUninterruptibly");
        } finally {
            testEnded.release();
        }
    }

    @Test
    void unlockInTwoRequestsFails() {
        assertThatThrownBy(() -> verify("get-then-del", server -> new SetNxAdapter(server) {
                    @Override
                    public void unlock(String name, String owner) {
                        if (owner.equals(redis.get(name))) {
                            redis.del(name);
                        }
                    }
                }))
                .hasMessageContainingAll(
                        "Mutual exclusion:    FAILED",
                        "request 2 of a release was held back",
                        "Usual cause: unlock compares the owner and deletes in separate requests");
    }

    @Tag("full")
    @Test
    void tokenFromTheGrantingScriptPasses() throws Exception {
        assertThat(verify("atomic-token", AtomicToken::new)).contains("Token monotonicity:  passed");
    }

    /** If the last request is delayed, the call returns an expired lease whose token is rightly below the rival's. */
    @Tag("full")
    @Test
    void requestAfterTheGrantPasses() throws Exception {
        assertThat(verify("trailing-request", server -> new AtomicToken(server) {
                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        return super.tryLock(name, owner, lease) && redis.ping().equals("PONG");
                    }
                }))
                .contains("Token monotonicity:  passed");
    }

    private static class AtomicToken extends SetNxAdapter {
        private final Map<String, Long> tokens = new ConcurrentHashMap<>();

        AtomicToken(InetSocketAddress server) {
            super(server);
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            String script =
                    "return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) and redis.call('INCR', KEYS[2]) or 0";
            long token = (Long) redis.eval(
                    script, List.of(name, name + ":token"), List.of(owner, String.valueOf(lease.toMillis())));
            tokens.put(owner, token);
            return token > 0;
        }

        @Override
        public long token(String name, String owner) {
            return tokens.remove(owner);
        }
    }

    private static Arguments bug(String name, String headline, String cause, LockAdapter.Connector connector) {
        return arguments(name, headline, cause, connector);
    }

    static Stream<Arguments> bugs() {
        String twoHolders = "Mutual exclusion:    FAILED";
        return Stream.of(
                bug(
                        "setnx-then-expire",
                        SEPARATE_EXPIRY,
                        "request 2 of an acquire was held back",
                        server -> new SetNxAdapter(server) {
                            @Override
                            public boolean tryLock(String name, String owner, Duration lease) {
                                return redis.set(
                                                        name,
                                                        owner,
                                                        SetParams.setParams().nx())
                                                != null
                                        && redis.pexpire(name, lease.toMillis()) == 1;
                            }
                        }),
                bug("pipelined-expire", SEPARATE_EXPIRY, "the end of request 1", server -> new SetNxAdapter(server) {
                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        try (AbstractPipeline pipeline = redis.pipelined()) {
                            Response<String> set = pipeline.set(
                                    name, owner, SetParams.setParams().nx());
                            pipeline.eval(
                                    "if redis.call('PTTL', KEYS[1]) == -1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end",
                                    List.of(name),
                                    List.of(String.valueOf(lease.toMillis())));
                            pipeline.sync();
                            return set.get() != null;
                        }
                    }
                }),
                bug(
                        "exists-then-set",
                        twoHolders,
                        "request 2 of an acquire was held back",
                        server -> new SetNxAdapter(server) {
                            @Override
                            public boolean tryLock(String name, String owner, Duration lease) {
                                return !redis.exists(name)
                                        && redis.set(
                                                        name,
                                                        owner,
                                                        SetParams.setParams().px(lease.toMillis()))
                                                != null;
                            }
                        }),
                bug("whole-seconds", twoHolders, "no whole number of seconds", server -> new SetNxAdapter(server) {
                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        return super.tryLock(name, owner, Duration.ofSeconds(lease.toSeconds()));
                    }
                }),
                bug(
                        "get-then-expire",
                        twoHolders,
                        "request 2 of a renewal was held back",
                        server -> new SetNxAdapter(server) {
                            @Override
                            public boolean extend(String name, String owner, Duration lease) {
                                return owner.equals(redis.get(name)) && redis.pexpire(name, lease.toMillis()) == 1;
                            }
                        }),
                bug("cleanup-deletes", twoHolders, "has given up an acquire", server -> new SetNxAdapter(server) {
                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        try {
                            return super.tryLock(name, owner, lease);
                        } catch (JedisException e) {
                            redis.del(name);
                            throw e;
                        }
                    }
                }),
                bug("error-is-a-renewal", twoHolders, "connections are reset", server -> new SetNxAdapter(server) {
                    @Override
                    public boolean extend(String name, String owner, Duration lease) {
                        try {
                            return super.extend(name, owner, lease);
                        } catch (JedisException e) {
                            return true;
                        }
                    }
                }),
                bug("extend-by-first-lease", twoHolders, "after a renewal", server -> new SetNxAdapter(server) {
                    private final Map<String, Duration> leases = new ConcurrentHashMap<>();

                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        leases.put(owner, lease);
                        return super.tryLock(name, owner, lease);
                    }

                    @Override
                    public boolean extend(String name, String owner, Duration lease) {
                        return super.extend(name, owner, leases.getOrDefault(owner, lease));
                    }
                }),
                bug("close-deletes", twoHolders, "was closed after it had lost", server -> new SetNxAdapter(server) {
                    private final Map<String, String> names = new ConcurrentHashMap<>();

                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        boolean granted = super.tryLock(name, owner, lease);
                        if (granted) {
                            names.put(owner, name);
                        }
                        return granted;
                    }

                    @Override
                    public void unlock(String name, String owner) {
                        names.remove(owner);
                        super.unlock(name, owner);
                    }

                    @Override
                    public void close() {
                        names.values().forEach(redis::del);
                        super.close();
                    }
                }),
                bug(
                        "counter-expires",
                        "Token monotonicity:  FAILED",
                        "Leases from under a second",
                        server -> new AtomicToken(server) {
                            @Override
                            public boolean tryLock(String name, String owner, Duration lease) {
                                return super.tryLock(name, owner, lease)
                                        && redis.pexpire(name + ":token", 5 * lease.toMillis()) == 1;
                            }
                        }));
    }

    @Tag("full")
    @ParameterizedTest(name = "{0}")
    @MethodSource("bugs")
    void bugIsDetected(String name, String headline, String cause, LockAdapter.Connector connector) {
        assertThatThrownBy(() -> verify(name, connector))
                .isInstanceOf(AssertionError.class)
                .hasMessageContainingAll(headline, cause)
                .message()
                .matches(
                        text -> headline.equals(SEPARATE_EXPIRY) || !text.contains("Usual cause"),
                        "names no other cause");
    }
}
