package dev.holdfast.lock.tck.seeded;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.Property;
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
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;

/** A polling backend with tokens and handoff. The variant's {@link Commands} contain the bugs. */
final class SeededBackend implements LockBackend, HandOver {
    private static final Observed OBSERVED = new Observed(SeededProvider.GUARANTEES, List.of());
    private static final long MIN_LEASE_MILLIS = 50;
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    private final Variant variant;
    private final String namespace;
    private final InetSocketAddress server;
    private final TimeSource time;
    private final Deque<Commands> idle = new ConcurrentLinkedDeque<>();
    private final Map<AcquireAttempt, Acquisition> acquisitions = Collections.synchronizedMap(new WeakHashMap<>());

    SeededBackend(Variant variant, String namespace, InetSocketAddress server, TimeSource time) {
        this.variant = variant;
        this.namespace = namespace;
        this.server = server;
        this.time = time;
    }

    private interface Operation<T> {
        T run(Commands commands) throws Exception;
    }

    @Override
    public boolean tokenCounterPerName() {
        return variant instanceof SqlVariant;
    }

    @Override
    public Observed observed() {
        if (variant == SqlVariant.FEW_CLAIMS_AND_COMMIT_IS_ONLY_LOGGED) {
            return new Observed(
                    SeededProvider.GUARANTEES.toBuilder()
                            .without(Property.EXCLUSION, Fault.LATE_REQUEST)
                            .without(Property.TOKEN_ORDER, Fault.LATE_REQUEST)
                            .build(),
                    List.of("late requests are not claimed"));
        }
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
        return grant(to, deadline, commands -> commands.handOff(acquisition(((SeededHold) from).attempt), to.lease()));
    }

    @Override
    public boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException {
        return call(attempt, deadline, Commands::abandon);
    }

    @Override
    public void close() {
        idle.forEach(SeededBackend::discard);
    }

    private Optional<AcquireResult.Granted> grant(AcquireAttempt attempt, long deadline, Operation<Long> operation)
            throws BackendException {
        return call(attempt, deadline, commands -> {
            long token = operation.run(commands);
            acquisition(attempt).token = token;
            return token == 0
                    ? Optional.empty()
                    : Optional.of(new AcquireResult.Granted(new SeededHold(attempt, token), commands.confirmedAt()));
        });
    }

    private <T> T call(AcquireAttempt attempt, long deadline, Operation<T> operation) throws BackendException {
        int timeout = (int) Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - time.nanoTime()));
        Commands commands = idle.poll();
        try {
            if (commands == null) {
                commands = variant.connect(server, timeout, time);
            }
            commands.begin(acquisition(attempt), timeout);
            T result = operation.run(commands);
            idle.push(commands);
            return result;
        } catch (Exception e) {
            if (commands != null) {
                discard(commands);
            }
            throw new BackendException(BackendException.Kind.UNCLEAR, "the request failed: " + e.getMessage(), e);
        }
    }

    private Acquisition acquisition(AcquireAttempt attempt) {
        return acquisitions.computeIfAbsent(
                attempt, key -> new Acquisition(namespace, key.name(), key.id(), time.nanoTime()));
    }

    private static void discard(Commands commands) {
        try {
            commands.close();
        } catch (Exception e) {
            // Both client libraries close the socket even if flushing it fails.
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
            return call(attempt, deadline, Commands::release) ? ReleaseOutcome.RELEASED : ReleaseOutcome.NOT_HELD;
        }

        private HoldState state(boolean owned, Commands commands) {
            return owned
                    ? new HoldState.Held(commands.confirmedAt())
                    : new HoldState.Lost(LeaseLoss.Cause.REVOKED, "the lock is gone or has another owner");
        }
    }
}
