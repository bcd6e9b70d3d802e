package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.hooks.Leases;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.CredentialsCache;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.internal.fault.Proxies;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.LockDriver;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Calls a backend directly. It never renews by itself, but renews on demand at times when a client would not: right
 * after the grant, or after the lease has ended.
 */
public final class BackendDriver implements LockDriver {
    private static final Duration RETRY_DELAY = Duration.ofMillis(50);

    private final CheckContext ctx;
    private final LockClient timeLender;
    private final LockBackend backend;
    private final TimeSource time;
    private final Map<String, BackendLease> leases = new ConcurrentHashMap<>();

    private BackendDriver(CheckContext ctx, Route route, LockOptions options, Duration ahead) {
        this.ctx = ctx;
        // lock-api hands out a time source only to the provider of a client, so an idle client lends its own.
        AtomicReference<TimeSource> lent = new AtomicReference<>();
        LockProvider lender = Proxies.override(LockProvider.class, new MemoryLockProvider(), "open", (args, open) -> {
            TimeSource source = (TimeSource) Objects.requireNonNull(args)[1];
            lent.set(source);
            return MemoryLockProvider.on(MemoryServer.create(source).link()).open((LockOptions) args[0], source);
        });
        timeLender = ctx.clock().open(lender, LockOptions.builder("memory").build());
        time = new ShiftedTime(Objects.requireNonNull(lent.get()), ahead.toNanos());
        try {
            backend = route.provider().open(withPassword(route.provider(), options), time);
        } catch (BackendException e) {
            timeLender.close();
            throw unavailable(e);
        }
    }

    /** Normalizes the options and reads their password file, which is the client's job. */
    private static LockOptions withPassword(LockProvider provider, LockOptions given) {
        LockOptions options = provider.normalize(given);
        Optional<String> file = options.option(CredentialsCache.PASSWORD_FILE.name());
        if (file.isEmpty() || !provider.options().contains(CredentialsCache.PASSWORD_FILE)) {
            return options;
        }
        try {
            String password = Files.readString(Path.of(file.get())).replaceFirst("[\\r\\n]+\\z", "");
            return options.toBuilder().password(password).build();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Opens a client whose monotonic clock is ahead by the given time. An adapter gets an ordinary client. */
    public static TestClient newClient(CheckContext ctx, Duration ahead) throws Exception {
        if (ctx.isAdapter()) {
            return Clients.connected(ctx, Clients.LONG_TIMEOUT);
        }
        return ctx.newClient(
                (route, options, undisturbed) -> new BackendDriver(ctx, route, options, ahead), Clients.LONG_TIMEOUT);
    }

    @Override
    public Optional<Lease> tryAcquire(LockRequest request) throws InterruptedException {
        BackendLease lease = new BackendLease(backend, time, request);
        long end = time.nanoTime() + request.waitLimit().orElse(Duration.ZERO).toNanos();
        while (true) {
            boolean last = time.nanoTime() - end >= 0;
            try {
                if (backend.acquire(lease, lease.deadline()) instanceof AcquireResult.Granted granted) {
                    lease.start(granted);
                    leases.put(lease.id(), lease);
                    return Optional.of(Leases.of(lease));
                }
                if (last) {
                    return Optional.empty();
                }
            } catch (BackendException e) {
                if (last) {
                    throw unavailable(e);
                }
            }
            ctx.sleep(RETRY_DELAY);
        }
    }

    @Override
    public boolean renew(Lease lease, Duration length) throws InterruptedException {
        return source(lease).renew();
    }

    @Override
    public Optional<Lease> renewEnded(Lease lease) throws InterruptedException {
        BackendLease revived = source(lease).copy();
        return revived.renew() ? Optional.of(Leases.of(revived)) : Optional.empty();
    }

    /** Returns whether the servers confirm that the lease, which may have ended, still owns its lock. */
    boolean check(Lease lease) throws InterruptedException {
        return source(lease).check(time.nanoTime() + ctx.operationTimeout().toNanos());
    }

    @Override
    public LockGuarantees guarantees() {
        return backend.observed().effective();
    }

    @Override
    public void close() {
        leases.values().forEach(BackendLease::release);
        backend.close();
        timeLender.close();
    }

    private BackendLease source(Lease lease) {
        return Objects.requireNonNull(leases.get(lease.id()));
    }

    private static LockUnavailableException unavailable(BackendException e) {
        return new LockUnavailableException(String.valueOf(e.getMessage()), e, Map.of());
    }

    private record ShiftedTime(TimeSource time, long offset) implements TimeSource {
        @Override
        public long nanoTime() {
            return time.nanoTime() + offset;
        }

        @Override
        public Timer schedule(Runnable task, long atNanos) {
            return time.schedule(task, atNanos - offset);
        }

        @Override
        public void execute(Runnable task) {
            time.execute(task);
        }

        @Override
        public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
            return time.await(signal, deadlineNanos - offset);
        }
    }
}
