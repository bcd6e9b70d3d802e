package dev.holdfast.lock.tck.internal.fault;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Wraps a provider and additionally claims that a property survives a fault, regardless of the servers. */
public record OverclaimingProvider(LockProvider provider, Property property, Fault fault) implements LockProvider {
    private LockGuarantees raise(LockGuarantees guarantees) {
        Set<Fault> impossible = EnumSet.noneOf(Fault.class);
        impossible.addAll(guarantees.impossible());
        impossible.remove(fault);
        Set<Fault> faults = EnumSet.of(fault);
        faults.addAll(guarantees.faults(property));
        LockGuarantees.Builder builder = guarantees.toBuilder().impossible(impossible.toArray(Fault[]::new));
        Fault[] all = faults.toArray(Fault[]::new);
        return switch (property) {
            case EXCLUSION -> builder.exclusion(all).build();
            case TOKEN_ORDER -> builder.tokenOrder(all).fencing(Fencing.DURABLE).build();
            case PROGRESS -> builder.progress(all).build();
        };
    }

    @Override
    public int spiLevel() {
        return provider.spiLevel();
    }

    @Override
    public String scheme() {
        return provider.scheme();
    }

    @Override
    public LockGuarantees declared() {
        return raise(provider.declared());
    }

    @Override
    public LockGuarantees declared(LockOptions options) {
        return raise(provider.declared(options));
    }

    @Override
    public List<Option<?>> options() {
        return provider.options();
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        AtomicReference<@Nullable Cached> latest = new AtomicReference<>();
        return Proxies.override(LockBackend.class, provider.open(options, time), "observed", (args, original) -> {
            LockBackend.Observed now = (LockBackend.Observed) Objects.requireNonNull(original.call());
            // The engine detects changes by identity, so return the same object while nothing has changed.
            return Objects.requireNonNull(latest.updateAndGet(cached -> cached != null && cached.observed.equals(now)
                            ? cached
                            : new Cached(now, new LockBackend.Observed(raise(now.effective()), now.reasons()))))
                    .raised;
        });
    }

    private record Cached(LockBackend.Observed observed, LockBackend.Observed raised) {}
}
