package dev.holdfast.lock.tck.internal.adapter;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.hooks.Leases;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.internal.adapter.Callers.Caller;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.LockDriver;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Calls an adapter as a plain application would: it polls {@code tryLock} to wait, and unlocks each grant once. It never
 * repeats an unlock, and never cleans up after a {@code tryLock} that threw.
 *
 * <p>The operation timeout only ends the check's wait. The call goes on until the library returns.
 */
final class AdapterDriver implements LockDriver {
    /** The limit for calls whose speed is not under test. */
    static final Duration CALL_LIMIT = Duration.ofSeconds(30);

    private static final Duration CLOSE_LIMIT = Duration.ofSeconds(3);
    private static final Duration LASTING_LEASE = Duration.ofSeconds(30);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    private final AdaptedLock lock;
    private final Settings settings;
    private final Callers callers = new Callers();
    private final Set<Acquisition> unreleased = ConcurrentHashMap.newKeySet();
    private final Map<String, Duration> orphanedLeases = new ConcurrentHashMap<>();

    /** The current adapter, followed by those that it has replaced. */
    private final List<LockAdapter> adapters = new CopyOnWriteArrayList<>();

    private volatile @Nullable ServerMonitor ownMonitor;
    private volatile boolean closed;
    private volatile boolean grantedLate;

    /**
     * The settings of one client.
     *
     * @param timeout returns how long a check now waits for a call
     * @param lasting whether a renewed lease is replaced by a long one
     * @param faultlessSince tests whether the client and the server have worked normally since a given time
     */
    record Settings(
            Supplier<Duration> timeout,
            boolean lasting,
            LongPredicate faultlessSince,
            @Nullable LockGuarantees guarantees) {}

    AdapterDriver(AdaptedLock lock, Settings settings) {
        this.lock = lock;
        this.settings = settings;
        reconnect();
    }

    /** Opens a driver without a route and without claims, for a child process. */
    static AdapterDriver direct(AdaptedLock lock) throws InterruptedException {
        ServerMonitor monitor = new ServerMonitor(lock);
        try {
            AdapterDriver driver =
                    new AdapterDriver(lock, new Settings(() -> CALL_LIMIT, false, monitor::respondedSince, null));
            driver.ownMonitor = monitor;
            monitor.awaitResponse();
            return driver;
        } catch (RuntimeException e) {
            monitor.close();
            throw e;
        }
    }

    static String newLockName() {
        return "tck-" + UUID.randomUUID().toString().substring(0, 13);
    }

    @Override
    public void reconnect() {
        if (closed) {
            return;
        }
        try {
            adapters.add(0, lock.connect());
        } catch (Exception e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            throw unavailable("the adapter could not connect: " + e, e);
        }
    }

    @Override
    public Optional<Lease> tryAcquire(LockRequest request) throws InterruptedException {
        long deadline =
                System.nanoTime() + request.waitLimit().orElse(Duration.ZERO).toNanos();
        while (true) {
            if (closed) {
                throw new IllegalStateException("the adapter is closed");
            }
            try {
                Optional<Acquisition> granted = attempt(request, deadline);
                if (granted.isPresent() || System.nanoTime() - deadline >= 0) {
                    return granted.map(Leases::of);
                }
            } catch (LockUnavailableException e) {
                orphanedLeases.put(request.name(), lease(request));
                if (System.nanoTime() - deadline >= 0) {
                    throw e;
                }
            }
            TestClock.real().sleep(POLL_INTERVAL);
        }
    }

    private Optional<Acquisition> attempt(LockRequest request, long deadline) throws InterruptedException {
        Caller caller = callers.take(request.name());
        Acquisition acquisition = new Acquisition(
                adapters.get(0), caller, lock.kind(), settings, request.name(), lease(request), unreleased::remove);
        CompletableFuture<Boolean> call = caller.submit(() -> acquisition.tryLock(request.isRenewed()));
        CompletableFuture<?> tracked = call.thenAccept(granted -> {
            if (granted) {
                unreleased.add(acquisition);
            }
        });
        long limit =
                Math.max(deadline - System.nanoTime(), settings.timeout().get().toNanos());
        try {
            tracked.get(limit, TimeUnit.NANOSECONDS);
            return call.join() ? Optional.of(acquisition) : Optional.empty();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IllegalArgumentException rejectedLease) {
                throw rejectedLease;
            }
            throw unavailable("tryLock of " + request.name() + " threw " + e.getCause(), e.getCause());
        } catch (TimeoutException e) {
            unlockWhenGranted(tracked, acquisition);
            throw unavailable(
                    "tryLock of " + request.name() + " did not return within "
                            + Describe.duration(Duration.ofNanos(limit)),
                    null);
        } catch (InterruptedException e) {
            unlockWhenGranted(tracked, acquisition);
            throw e;
        }
    }

    /** Acts as an application that no longer needs the lock when its call returns. */
    private void unlockWhenGranted(CompletableFuture<?> call, Acquisition acquisition) {
        var unused = call.thenRun(() -> {
            if (unreleased.contains(acquisition)) {
                grantedLate = true;
                var unusedUnlock = acquisition.startUnlock();
            }
        });
    }

    private Duration lease(LockRequest request) {
        if (lock.declared()) {
            return lock.lease();
        }
        return settings.lasting() && request.isRenewed() ? LASTING_LEASE : request.lease();
    }

    @Override
    public Duration orphanedLease(String name) {
        return orphanedLeases.getOrDefault(name, Duration.ZERO);
    }

    @Override
    public boolean renew(Lease lease, Duration length) throws InterruptedException {
        return acquisition(lease).renewNow(length);
    }

    @Override
    public Optional<Lease> renewEnded(Lease lease) throws InterruptedException {
        Optional<Acquisition> renewed = acquisition(lease).extendAsNewLease();
        renewed.ifPresent(unreleased::add);
        return renewed.map(Leases::of);
    }

    @Override
    public Optional<Lease> regained(Lease lease) {
        Optional<Acquisition> regained = acquisition(lease).regained();
        regained.ifPresent(unreleased::add);
        return regained.map(Leases::of);
    }

    Class<?> adapterClass() {
        return adapters.get(0).getClass();
    }

    /** Returns whether the adapter's {@code isHeld} decides the validity of the lease. */
    boolean asksAdapter(Lease lease) {
        return acquisition(lease).asksAdapter();
    }

    private Acquisition acquisition(Lease lease) {
        return unreleased.stream()
                .filter(acquisition -> acquisition.id().equals(lease.id()))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException(lease + " was released, or has another client"));
    }

    @Override
    public LockGuarantees guarantees() {
        return Objects.requireNonNull(settings.guarantees(), "this driver has no claims");
    }

    @Override
    public boolean isInCall() {
        return callers.isInCall();
    }

    @Override
    public boolean hasGrantedLate() {
        return grantedLate;
    }

    /** Ignores failures, because a library may throw or block on a connection that a check has broken. */
    @Override
    public synchronized void close() {
        if (closed) {
            return;
        }
        closed = true;
        awaitAll(List.copyOf(unreleased).stream().map(Acquisition::close).toList());
        awaitAll(adapters.stream()
                .<CompletableFuture<?>>map(adapter -> callers.take("").submit(() -> {
                    adapter.close();
                    return adapter;
                }))
                .toList());
        callers.close();
        Optional.ofNullable(ownMonitor).ifPresent(ServerMonitor::close);
    }

    private static void awaitAll(List<? extends CompletableFuture<?>> calls) {
        CompletableFuture.allOf(calls.toArray(CompletableFuture[]::new))
                .orTimeout(CLOSE_LIMIT.toMillis(), TimeUnit.MILLISECONDS)
                .handle((result, failure) -> true)
                .join();
    }

    private static LockUnavailableException unavailable(String message, @Nullable Throwable cause) {
        return new LockUnavailableException(message, cause, Map.of());
    }
}
