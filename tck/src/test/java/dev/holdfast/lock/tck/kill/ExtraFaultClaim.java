package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.MemoryHarness;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;

/**
 * Claims exclusion and token order under one additional, injectable fault. Both claims are true unless a subclass
 * overrides {@link #damage}.
 */
class ExtraFaultClaim extends BackendInterceptor {
    static final List<Fault> FAULTS = List.of(Fault.FAILOVER, Fault.CLOCK_JUMP, Fault.MEMORY_PRESSURE);

    private final Fault fault;
    private volatile boolean struck;

    ExtraFaultClaim(Fault fault) {
        this.fault = fault;
    }

    /** Applies the fault's effect to the server. */
    void damage() throws InterruptedException {}

    void inject() throws InterruptedException {
        damage();
        struck = true;
    }

    LockGuarantees claims(LockGuarantees g) {
        Set<Fault> impossible = EnumSet.noneOf(Fault.class);
        impossible.addAll(g.impossible());
        impossible.remove(fault);
        return g.toBuilder()
                .impossible(impossible.toArray(Fault[]::new))
                .exclusion(QuorumCluster.with(g.exclusion(), fault))
                .tokenOrder(QuorumCluster.with(g.tokenOrder(), fault))
                .build();
    }

    @Override
    LockGuarantees declared(LockProvider provider) {
        return claims(provider.declared());
    }

    @Override
    LockBackend.Observed observed(Client client) {
        LockBackend.Observed observed = client.memory.observed();
        return new LockBackend.Observed(claims(observed.effective()), observed.reasons());
    }

    /** Frees all held locks, as if they had expired. */
    final void freeAll() {
        for (Held held : current.values()) {
            server().revoke(held.client.namespace, held.attempt.name());
        }
    }

    @Override
    Harness harness(boolean fair, boolean durable) {
        return new MemoryHarness(fair, durable, this::around) {
            @Override
            public List<Injection> injections(Fault of) throws Exception {
                return of != fault
                        ? super.injections(of)
                        : List.of(new Injection() {
                            @Override
                            public String name() {
                                return "simulated " + fault;
                            }

                            @Override
                            public void prepare() {
                                struck = false;
                            }

                            @Override
                            public void strike(Callable<?> last) throws Exception {
                                last.call();
                                inject();
                            }

                            @Override
                            public boolean hasStruck() {
                                return struck;
                            }
                        });
            }
        };
    }
}
