package dev.holdfast.lock;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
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
import dev.holdfast.lock.spi.QueueNext;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.TokenCounter;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** A provider on the memory backend whose individual responses a test can replace. */
class ScriptedProvider implements LockProvider {
    /** Responds instead of the backend, or returns null to let the backend respond. */
    interface Acquire {
        @Nullable
        AcquireResult response(LockBackend memory, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException;
    }

    /** Subscribes in place of the backend. */
    interface Subscribe {
        ReleaseSignals.Subscription to(ReleaseSignals memory, String name, Runnable mayBeFree, long deadline)
                throws BackendException, InterruptedException;
    }

    /** Hands over in place of the backend. */
    interface HandOverScript {
        Optional<AcquireResult.Granted> over(HandOver memory, Hold from, AcquireAttempt to, long deadline)
                throws BackendException, InterruptedException;
    }

    /** Releases a hold and queues the next attempt. */
    interface QueueNextScript {
        AcquireResult next(LockBackend memory, Hold from, AcquireAttempt next, long deadline)
                throws BackendException, InterruptedException;

        /** Performs the two steps separately. */
        static AcquireResult inTwoSteps(LockBackend memory, Hold from, AcquireAttempt next, long deadline)
                throws BackendException, InterruptedException {
            if (from.release(deadline) != ReleaseOutcome.RELEASED) {
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "it is not held", null);
            }
            return memory.acquire(next, deadline);
        }
    }

    /** Renews a batch of holds. */
    interface RenewScript {
        List<HoldState> together(List<RenewTogether.Renewal> renewals, long deadline)
                throws BackendException, InterruptedException;
    }

    /** Responds to an operator's request, which is described as text. */
    interface Administration {
        List<String> respond(String request, long deadline) throws BackendException;
    }

    private final MemoryLockProvider memory;
    volatile Acquire acquire = (backend, attempt, deadline) -> null;
    volatile Acquire beforeAbandon = (backend, attempt, deadline) -> null;
    volatile UnaryOperator<Hold> hold = granted -> granted;
    volatile UnaryOperator<AcquireResult.Place> place = taken -> taken;
    volatile LockBackend.@Nullable Observed observed;
    volatile @Nullable Fencing fencing;
    volatile Runnable onObserved = () -> {};
    volatile Runnable onTokenSeries = () -> {};
    volatile Runnable onClose = () -> {};
    volatile Runnable onCertain = () -> {};
    volatile @Nullable Subscribe subscribe;
    volatile @Nullable HandOverScript handing;
    volatile @Nullable QueueNextScript queueing;
    volatile @Nullable RenewScript renewing;
    volatile @Nullable Administration administration;
    volatile @Nullable BackendException openFailure;
    volatile Function<String, Object> shardOf = name -> "";
    volatile int contenders = 1;
    volatile boolean scopeServer;
    volatile boolean shortensLeases;
    volatile boolean renewsOnSharedPool;
    /** The upper limit for {@link LockBackend#certain}. */
    volatile Duration certain = Duration.ofDays(1000);

    final AtomicInteger abandoned = new AtomicInteger();
    final AtomicInteger acquires = new AtomicInteger();

    ScriptedProvider(MemoryServer.Link link) {
        memory = MemoryLockProvider.on(link);
    }

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return "memory";
    }

    @Override
    public LockGuarantees declared() {
        LockGuarantees.Builder declared = memory.declared().toBuilder();
        if (scopeServer) {
            declared.scope(Scope.SERVER);
        }
        Fencing changed = fencing;
        if (changed != null) {
            declared.fencing(changed);
            if (changed.compareTo(Fencing.ORDERED) < 0) {
                declared.tokenOrder();
            }
        }
        return declared.build();
    }

    @Override
    public List<Option<?>> options() {
        return memory.options();
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        BackendException failure = openFailure;
        if (failure != null) {
            throw failure;
        }
        LockBackend backend = memory.open(options, time);
        if (handing != null) {
            return new HandingOver(backend);
        }
        if (queueing != null) {
            return new QueueingNext(backend);
        }
        if (renewing != null) {
            return new RenewingTogether(backend);
        }
        if (administration != null) {
            return new Administered(backend);
        }
        return subscribe == null ? new Scripted(backend) : new Signalling(backend);
    }

    private class Scripted implements LockBackend {
        final LockBackend backend;

        Scripted(LockBackend backend) {
            this.backend = backend;
        }

        @Override
        public Observed observed() {
            onObserved.run();
            Observed changed = observed;
            return changed != null ? changed : backend.observed();
        }

        @Override
        public Duration effectiveLease(Duration requested, boolean renewed) {
            return backend.effectiveLease(requested, renewed);
        }

        @Override
        public Duration certain(Duration lease) {
            onCertain.run();
            return lease.compareTo(certain) < 0 ? lease : certain;
        }

        @Override
        public AcquireResult acquire(AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            acquires.incrementAndGet();
            AcquireResult response = acquire.response(backend, attempt, deadline);
            return scripted(response != null ? response : backend.acquire(attempt, deadline));
        }

        private AcquireResult scripted(AcquireResult response) {
            if (response instanceof AcquireResult.Granted granted) {
                return new AcquireResult.Granted(hold.apply(granted.hold()), granted.confirmedAt());
            }
            if (response instanceof AcquireResult.Queued queued && !(queued.place() instanceof ScriptedPlace)) {
                return new AcquireResult.Queued(place.apply(new ScriptedPlace(queued.place())));
            }
            return response;
        }

        @Override
        public boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
            abandoned.incrementAndGet();
            var unused = beforeAbandon.response(backend, attempt, deadline);
            return backend.abandon(attempt, deadline);
        }

        @Override
        public boolean renewsOnSharedPool() {
            return renewsOnSharedPool;
        }

        @Override
        public boolean shortensLeases() {
            return shortensLeases;
        }

        @Override
        public int contendersPerName() {
            return contenders;
        }

        @Override
        public Object shardOf(String name) {
            return shardOf.apply(name);
        }

        @Override
        public int tokenSeries(String name) {
            onTokenSeries.run();
            return backend.tokenSeries(name);
        }

        @Override
        public void close() {
            onClose.run();
            backend.close();
        }

        private final class ScriptedPlace implements AcquireResult.Place {
            private final AcquireResult.Place taken;

            ScriptedPlace(AcquireResult.Place taken) {
                this.taken = taken;
            }

            @Override
            public AcquireResult await(long deadline) throws BackendException, InterruptedException {
                AcquireResult response = taken.await(deadline);
                return response instanceof AcquireResult.Queued queued && queued.place() == taken
                        ? new AcquireResult.Queued(this)
                        : scripted(response);
            }

            @Override
            public void leave(long deadline) throws BackendException, InterruptedException {
                taken.leave(deadline);
            }
        }
    }

    private final class Signalling extends Scripted implements ReleaseSignals {
        Signalling(LockBackend backend) {
            super(backend);
        }

        @Override
        public Subscription subscribe(String name, Runnable mayBeFree, long deadline)
                throws BackendException, InterruptedException {
            Subscribe scripted = subscribe;
            ReleaseSignals signals = (ReleaseSignals) backend;
            return scripted == null
                    ? signals.subscribe(name, mayBeFree, deadline)
                    : scripted.to(signals, name, mayBeFree, deadline);
        }
    }

    private final class HandingOver extends Scripted implements ReleaseSignals, HandOver {
        HandingOver(LockBackend backend) {
            super(backend);
        }

        @Override
        public Subscription subscribe(String name, Runnable mayBeFree, long deadline)
                throws BackendException, InterruptedException {
            return ((ReleaseSignals) backend).subscribe(name, mayBeFree, deadline);
        }

        @Override
        public Optional<AcquireResult.Granted> handOver(Hold from, AcquireAttempt to, long deadline)
                throws BackendException, InterruptedException {
            return Objects.requireNonNull(handing).over((HandOver) backend, from, to, deadline);
        }
    }

    private final class QueueingNext extends Scripted implements QueueNext {
        QueueingNext(LockBackend backend) {
            super(backend);
        }

        @Override
        public AcquireResult releaseAndQueue(Hold from, AcquireAttempt next, long deadline)
                throws BackendException, InterruptedException {
            return Objects.requireNonNull(queueing).next(backend, from, next, deadline);
        }
    }

    private final class RenewingTogether extends Scripted implements RenewTogether {
        RenewingTogether(LockBackend backend) {
            super(backend);
        }

        @Override
        public List<HoldState> renew(List<Renewal> renewals, long deadline)
                throws BackendException, InterruptedException {
            return Objects.requireNonNull(renewing).together(renewals, deadline);
        }
    }

    private final class Administered extends Scripted implements Inspection, TokenCounter {
        Administered(LockBackend backend) {
            super(backend);
        }

        @Override
        public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
            return ((Inspection) backend).inspect(name, deadline);
        }

        @Override
        public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
            return ((Inspection) backend).revoke(name, holder, deadline);
        }

        @Override
        public List<String> locksRevokedWith(String name, String holder, long deadline) throws BackendException {
            return Objects.requireNonNull(administration).respond("list " + name + " " + holder, deadline);
        }

        @Override
        public void raiseTokensAbove(long floor, long deadline) throws BackendException {
            Objects.requireNonNull(administration).respond("raise " + floor, deadline);
        }
    }

    /** A hold that delegates to another, for overriding single methods. */
    static class ScriptedHold implements Hold {
        private final Hold granted;

        ScriptedHold(Hold granted) {
            this.granted = granted;
        }

        @Override
        public OptionalLong token() {
            return granted.token();
        }

        @Override
        public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
            return granted.renew(lease, deadline);
        }

        @Override
        public HoldState check(long deadline) throws BackendException, InterruptedException {
            return granted.check(deadline);
        }

        @Override
        public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
            return granted.release(deadline);
        }
    }
}
