package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;

/** Changes the guarantees that the memory backend reports, without changing its behaviour. */
public abstract class GuaranteeOverride {
    /** Returns the guarantees to report instead of the given ones. */
    protected abstract LockGuarantees change(LockGuarantees g);

    /** Wraps a memory provider. */
    public final LockProvider around(LockProvider provider, MemoryServer server) {
        return new BackendInterceptor() {
            @Override
            LockGuarantees declared(LockProvider memory) {
                return change(memory.declared());
            }

            @Override
            LockBackend.Observed observed(Client client) {
                LockBackend.Observed observed = client.memory.observed();
                return new LockBackend.Observed(change(observed.effective()), observed.reasons());
            }
        }.around(provider, server);
    }
}
