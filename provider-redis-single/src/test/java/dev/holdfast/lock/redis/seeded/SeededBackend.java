package dev.holdfast.lock.redis.seeded;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HandOver;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/** A polling Redis backend with tokens and handoff. {@link SeededCommands} contains its bugs. */
final class SeededBackend implements LockBackend, HandOver {
    private static final Observed OBSERVED = new Observed(SeededProvider.GUARANTEES, List.of());
    private static final long MIN_LEASE_MILLIS = 50;
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    private final Variant variant;
    private final String namespace;
    private final HostAndPort server;
    private final TimeSource time;
    private final Deque<Jedis> idle = new ConcurrentLinkedDeque<>();

    SeededBackend(Variant variant, String namespace, InetSocketAddress server, TimeSource time) {
        this.variant = variant;
        this.namespace = namespace;
        this.server = new HostAndPort(server.getHostString(), server.getPort());
        this.time = time;
    }

    static Jedis connect(HostAndPort server, int timeoutMillis) {
        return new Jedis(
                server,
                DefaultJedisClientConfig.builder()
                        .autoNegotiateProtocol(false)
                        .timeoutMillis(timeoutMillis)
                        .build());
    }

    @Override
    public Observed observed() {
        return OBSERVED;
    }

    @Override
    public Duration effectiveLease(Duration requested, boolean renewed) {
        return Duration.ofMillis(
                Math.max(MIN_LEASE_MILLIS, requested.plusNanos(999_999).toMillis()));
    }

    @Override
    public AcquireResult acquire(AcquireAttempt attempt, long deadline) throws BackendException {
        Optional<AcquireResult.Granted> grant = grant(attempt, deadline, commands -> commands.acquire(attempt.lease()));
        return grant.isPresent() ? grant.get() : new AcquireResult.Busy(POLL_INTERVAL);
    }

    @Override
    public Optional<AcquireResult.Granted> handOver(Hold from, AcquireAttempt to, long deadline)
            throws BackendException {
        return grant(to, deadline, commands -> commands.handOff(((SeededHold) from).attempt.id(), to.lease()));
    }

    @Override
    public boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException {
        return call(attempt, deadline, SeededCommands::abandon);
    }

    @Override
    public void close() {
        idle.forEach(SeededBackend::discard);
    }

    private Optional<AcquireResult.Granted> grant(
            AcquireAttempt attempt, long deadline, Function<SeededCommands, Long> operation) throws BackendException {
        return call(attempt, deadline, commands -> {
            long token = operation.apply(commands);
            return token == 0
                    ? Optional.empty()
                    : Optional.of(new AcquireResult.Granted(new SeededHold(attempt, token), commands.confirmedAt()));
        });
    }

    private <T> T call(AcquireAttempt attempt, long deadline, Function<SeededCommands, T> operation)
            throws BackendException {
        int timeout = (int) Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - time.nanoTime()));
        Jedis redis = idle.poll();
        try {
            if (redis == null) {
                redis = connect(server, timeout);
            }
            redis.getConnection().setSoTimeout(timeout);
            T result = operation.apply(
                    new SeededCommands(variant, redis, time::nanoTime, namespace, attempt.name(), attempt.id()));
            idle.push(redis);
            return result;
        } catch (JedisException e) {
            if (redis != null) {
                discard(redis);
            }
            throw new BackendException(BackendException.Kind.UNCLEAR, "Redis did not respond", e);
        }
    }

    private static void discard(Jedis redis) {
        try {
            redis.close();
        } catch (JedisException e) {
            // Jedis closes the socket even if flushing it fails.
        }
    }

    private final class SeededHold implements Hold {
        private final AcquireAttempt attempt;
        private final long token;

        SeededHold(AcquireAttempt attempt, long token) {
            this.attempt = attempt;
            this.token = token;
        }

        @Override
        public OptionalLong token() {
            return OptionalLong.of(token);
        }

        @Override
        public HoldState renew(Duration lease, long deadline) throws BackendException {
            return call(attempt, deadline, commands -> state(commands.renew(lease), commands));
        }

        @Override
        public HoldState check(long deadline) throws BackendException {
            return call(attempt, deadline, commands -> state(commands.check(), commands));
        }

        @Override
        public ReleaseOutcome release(long deadline) throws BackendException {
            return call(attempt, deadline, SeededCommands::release) ? ReleaseOutcome.RELEASED : ReleaseOutcome.NOT_HELD;
        }

        private HoldState state(boolean owned, SeededCommands commands) {
            return owned
                    ? new HoldState.Held(commands.confirmedAt())
                    : new HoldState.Lost(LeaseLoss.Cause.REVOKED, "the key is gone or has another owner");
        }
    }
}
