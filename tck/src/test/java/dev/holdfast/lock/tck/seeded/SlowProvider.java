package dev.holdfast.lock.tck.seeded;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.internal.fault.Proxies;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import tutorial.MiniRedisProvider;

/**
 * The tutorial's provider with the delays of a cold or starved JVM, for child processes. Its options count the first
 * requests of a client that are late, or delay every renewal. Registered with {@link java.util.ServiceLoader}.
 */
public final class SlowProvider implements LockProvider {
    private static final Option<String> LATE_ACQUIRES = Option.text("late-acquires", "0");
    private static final Option<String> LATE_RENEWALS = Option.text("late-renewals", "0");
    private static final Option<Duration> RENEWAL_DELAY =
            Option.duration("renewal-delay", Duration.ZERO, Duration.ZERO, Duration.ofMinutes(1));

    private final LockProvider redis = new MiniRedisProvider();

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return "slow";
    }

    @Override
    public LockGuarantees declared() {
        return redis.declared();
    }

    @Override
    public List<Option<?>> options() {
        return List.of(LATE_ACQUIRES, LATE_RENEWALS, RENEWAL_DELAY);
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        LockOptions.Reader reader = options.reader(options());
        AtomicInteger acquires = new AtomicInteger(Integer.parseInt(reader.get(LATE_ACQUIRES)));
        AtomicInteger renewals = new AtomicInteger(Integer.parseInt(reader.get(LATE_RENEWALS)));
        Duration delay = reader.get(RENEWAL_DELAY);
        LockBackend backend = redis.open(
                LockOptions.builder(redis.scheme()).hosts(options.hosts(0)).build(), time);
        return Proxies.override(LockBackend.class, backend, "acquire", (arguments, acquire) -> {
            if (acquires.getAndDecrement() > 0) {
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "The request timed out", null);
            }
            Object result = acquire.call();
            return result instanceof AcquireResult.Granted granted
                    ? new AcquireResult.Granted(
                            renewingLate(granted.hold(), renewals, delay, time), granted.confirmedAt())
                    : result;
        });
    }

    private static Hold renewingLate(Hold hold, AtomicInteger late, Duration delay, TimeSource time) {
        return Proxies.override(Hold.class, hold, "renew", (arguments, renew) -> {
            Duration lease = (Duration) Objects.requireNonNull(arguments[0]);
            Duration wait = late.getAndDecrement() > 0 ? lease : delay;
            time.await(new CompletableFuture<>(), time.nanoTime() + wait.toNanos());
            return renew.call();
        });
    }
}
