package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HandOver;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.MemoryHarness;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Wraps the memory backend with an overridable method for each SPI call. Without overrides it behaves correctly. One
 * instance serves all clients of a run.
 */
class BackendInterceptor {
    /** The latest unreleased hold on each lock, by {@code namespace/name}. */
    final Map<String, Held> current = new ConcurrentHashMap<>();

    final List<Client> clients = new CopyOnWriteArrayList<>();
    private @Nullable MemoryServer server;

    final LockProvider around(LockProvider provider, MemoryServer memory) {
        server = memory;
        return new Provider(provider);
    }

    final MemoryServer server() {
        return Objects.requireNonNull(server);
    }

    /** Creates the harness for one run. */
    Harness harness(boolean fair, boolean durable) {
        return new MemoryHarness(fair, durable, this::around);
    }

    String scheme(LockProvider provider) {
        return provider.scheme();
    }

    LockGuarantees declared(LockProvider provider) {
        return provider.declared();
    }

    LockBackend open(LockProvider provider, LockOptions options, TimeSource time) throws BackendException {
        return provider.open(options, time);
    }

    LockBackend.Observed observed(Client client) {
        return client.memory.observed();
    }

    Duration effectiveLease(Client client, Duration requested, boolean renewed) {
        return client.memory.effectiveLease(requested, renewed);
    }

    int contendersPerName(Client client) {
        return client.memory.contendersPerName();
    }

    boolean tokenCounterPerName() {
        return false;
    }

    AcquireAttempt attempt(AcquireAttempt attempt) {
        return attempt;
    }

    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        return client.memory.acquire(attempt, deadline);
    }

    AcquireResult await(Client client, AcquireAttempt attempt, AcquireResult.Place place, long deadline)
            throws BackendException, InterruptedException {
        return place.await(deadline);
    }

    void leave(Client client, AcquireResult.Place place, long deadline) throws BackendException, InterruptedException {
        place.leave(deadline);
    }

    boolean abandon(Client client, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        return client.memory.abandon(attempt, deadline);
    }

    ReleaseSignals.Subscription subscribe(Client client, String name, Runnable mayBeFree, long deadline)
            throws BackendException, InterruptedException {
        return ((ReleaseSignals) client.memory).subscribe(name, mayBeFree, deadline);
    }

    Optional<AcquireResult.Granted> handOver(Client client, Held from, AcquireAttempt to, long deadline)
            throws BackendException, InterruptedException {
        if (client.memory instanceof HandOver memory) {
            return memory.handOver(from.memory, to, deadline);
        }
        throw new BackendException(BackendException.Kind.UNAVAILABLE, "handoff is not supported", null);
    }

    LockStatus inspect(Client client, String name, long deadline) throws BackendException, InterruptedException {
        return ((Inspection) client.memory).inspect(name, deadline);
    }

    List<LockStatus.Holder> sharedHolders(Client client, String name, long deadline)
            throws BackendException, InterruptedException {
        return ((Inspection) client.memory).sharedHolders(name, deadline);
    }

    Optional<List<LockStatus>> heldLocks(Client client, long deadline) throws BackendException, InterruptedException {
        return Optional.empty();
    }

    boolean revoke(Client client, String name, String holder, long deadline)
            throws BackendException, InterruptedException {
        return ((Inspection) client.memory).revoke(name, holder, deadline);
    }

    void close(Client client) {
        client.memory.close();
    }

    OptionalLong token(Held held) {
        return held.memory.token();
    }

    HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
        return held.memory.renew(lease, deadline);
    }

    HoldState check(Held held, long deadline) throws BackendException, InterruptedException {
        return held.memory.check(deadline);
    }

    ReleaseOutcome release(Held held, long deadline) throws BackendException, InterruptedException {
        return held.memory.release(deadline);
    }

    /** Revokes the lock and grants it to this attempt, which breaks exclusion but keeps tokens in order. */
    final AcquireResult steal(Client client, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        server().revoke(client.namespace, attempt.name());
        return client.memory.acquire(attempt, deadline);
    }

    static boolean isGranted(AcquireResult result) {
        return result instanceof AcquireResult.Granted;
    }

    static void sleep(TimeSource time, Duration duration) throws InterruptedException {
        time.await(new CompletableFuture<>(), time.nanoTime() + duration.toNanos());
    }

    static HoldState lost() {
        return new HoldState.Lost(LeaseLoss.Cause.REVOKED, "invented by a saboteur");
    }

    /** One client's backend, which routes each call through the interceptor. */
    final class Client implements LockBackend, ReleaseSignals, HandOver, Inspection {
        final LockBackend memory;
        final TimeSource time;
        final String namespace;
        private final Map<AcquireAttempt, WeakReference<AcquireAttempt>> attempts = new WeakHashMap<>();

        Client(LockBackend memory, TimeSource time, String namespace) {
            this.memory = memory;
            this.time = time;
            this.namespace = namespace;
        }

        @Override
        public boolean tokenCounterPerName() {
            return BackendInterceptor.this.tokenCounterPerName();
        }

        private synchronized AcquireAttempt of(AcquireAttempt attempt) {
            WeakReference<AcquireAttempt> known = attempts.get(attempt);
            AcquireAttempt own = known == null ? null : known.get();
            if (own == null) {
                own = attempt(attempt);
                attempts.put(attempt, new WeakReference<>(own));
            }
            return own;
        }

        private AcquireResult wrapped(AcquireAttempt attempt, AcquireResult result) {
            if (result instanceof AcquireResult.Granted granted && !(granted.hold() instanceof Held)) {
                Held held = new Held(this, attempt, granted.hold());
                current.put(namespace + "/" + attempt.name(), held);
                return new AcquireResult.Granted(held, granted.confirmedAt());
            }
            if (result instanceof AcquireResult.Queued queued && !(queued.place() instanceof Place)) {
                return new AcquireResult.Queued(new Place(this, attempt, queued.place()));
            }
            return result;
        }

        @Override
        public Observed observed() {
            return BackendInterceptor.this.observed(this);
        }

        @Override
        public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
            return BackendInterceptor.this.inspect(this, name, deadline);
        }

        @Override
        public List<LockStatus.Holder> sharedHolders(String name, long deadline)
                throws BackendException, InterruptedException {
            return BackendInterceptor.this.sharedHolders(this, name, deadline);
        }

        @Override
        public Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
            return BackendInterceptor.this.heldLocks(this, deadline);
        }

        @Override
        public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
            return BackendInterceptor.this.revoke(this, name, holder, deadline);
        }

        @Override
        public Duration effectiveLease(Duration requested, boolean renewed) {
            return BackendInterceptor.this.effectiveLease(this, requested, renewed);
        }

        @Override
        public int contendersPerName() {
            return BackendInterceptor.this.contendersPerName(this);
        }

        @Override
        public AcquireResult acquire(AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            AcquireAttempt own = of(attempt);
            return wrapped(own, BackendInterceptor.this.acquire(this, own, deadline));
        }

        @Override
        public boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
            return BackendInterceptor.this.abandon(this, of(attempt), deadline);
        }

        @Override
        public Subscription subscribe(String name, Runnable mayBeFree, long deadline)
                throws BackendException, InterruptedException {
            return BackendInterceptor.this.subscribe(this, name, mayBeFree, deadline);
        }

        @Override
        public Optional<AcquireResult.Granted> handOver(Hold from, AcquireAttempt to, long deadline)
                throws BackendException, InterruptedException {
            AcquireAttempt own = of(to);
            Held held = (Held) from;
            Optional<AcquireResult.Granted> granted = BackendInterceptor.this.handOver(this, held, own, deadline);
            held.released = true;
            return granted.map(next -> (AcquireResult.Granted) wrapped(own, next));
        }

        @Override
        public void close() {
            BackendInterceptor.this.close(this);
        }
    }

    /** A hold that routes each call through the interceptor. */
    final class Held implements Hold {
        final Client client;
        final AcquireAttempt attempt;
        final Hold memory;
        final long since;
        private final AtomicInteger renewals = new AtomicInteger();
        volatile boolean released;

        Held(Client client, AcquireAttempt attempt, Hold memory) {
            this.client = client;
            this.attempt = attempt;
            this.memory = memory;
            since = client.time.nanoTime();
        }

        /** Returns the number of completed renewals. */
        int renewals() {
            return renewals.get();
        }

        @Override
        public OptionalLong token() {
            return BackendInterceptor.this.token(this);
        }

        @Override
        public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
            HoldState state = BackendInterceptor.this.renew(this, lease, deadline);
            renewals.incrementAndGet();
            return state;
        }

        @Override
        public HoldState check(long deadline) throws BackendException, InterruptedException {
            return BackendInterceptor.this.check(this, deadline);
        }

        @Override
        public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
            ReleaseOutcome outcome = BackendInterceptor.this.release(this, deadline);
            released = true;
            current.remove(client.namespace + "/" + attempt.name(), this);
            return outcome;
        }
    }

    private final class Place implements AcquireResult.Place {
        private final Client client;
        private final AcquireAttempt attempt;
        private final AcquireResult.Place memory;

        Place(Client client, AcquireAttempt attempt, AcquireResult.Place memory) {
            this.client = client;
            this.attempt = attempt;
            this.memory = memory;
        }

        @Override
        public AcquireResult await(long deadline) throws BackendException, InterruptedException {
            AcquireResult result = BackendInterceptor.this.await(client, attempt, memory, deadline);
            // After a server restart, the result is a different queue entry.
            return result instanceof AcquireResult.Queued queued && queued.place() == memory
                    ? new AcquireResult.Queued(this)
                    : client.wrapped(attempt, result);
        }

        @Override
        public void leave(long deadline) throws BackendException, InterruptedException {
            BackendInterceptor.this.leave(client, memory, deadline);
        }
    }

    private final class Provider implements LockProvider {
        private final LockProvider memory;

        Provider(LockProvider memory) {
            this.memory = memory;
        }

        @Override
        public int spiLevel() {
            return SPI_LEVEL;
        }

        @Override
        public String scheme() {
            return BackendInterceptor.this.scheme(memory);
        }

        @Override
        public LockGuarantees declared() {
            return BackendInterceptor.this.declared(memory);
        }

        @Override
        public List<Option<?>> options() {
            return memory.options();
        }

        @Override
        public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
            LockBackend backend = BackendInterceptor.this.open(memory, options, time);
            Client client = new Client(backend, time, options.reader(options()).get(LockOptions.NAMESPACE));
            clients.add(client);
            return client;
        }
    }

    /** Delegates to an attempt, so that a subclass can change one property. */
    static class ForwardingAttempt implements AcquireAttempt {
        private final AcquireAttempt attempt;

        ForwardingAttempt(AcquireAttempt attempt) {
            this.attempt = attempt;
        }

        @Override
        public String name() {
            return attempt.name();
        }

        @Override
        public String id() {
            return attempt.id();
        }

        @Override
        public Duration lease() {
            return attempt.lease();
        }

        @Override
        public Duration minimumHold() {
            return attempt.minimumHold();
        }

        @Override
        public boolean shared() {
            return attempt.shared();
        }

        @Override
        public boolean mayQueue() {
            return attempt.mayQueue();
        }

        @Override
        public void onCancel(Runnable action) {
            attempt.onCancel(action);
        }

        @Override
        public void lost(LeaseLoss.Cause cause, String detail) {
            attempt.lost(cause, detail);
        }
    }
}
