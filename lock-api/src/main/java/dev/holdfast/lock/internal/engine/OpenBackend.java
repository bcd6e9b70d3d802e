package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.internal.engine.acquire.AcquireOperation;
import dev.holdfast.lock.internal.engine.acquire.AttemptCanceller;
import dev.holdfast.lock.internal.engine.acquire.GrantAcceptor;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.OwnerIds;
import dev.holdfast.lock.internal.engine.state.ClientState;
import dev.holdfast.lock.internal.engine.state.LeaseHandle;
import dev.holdfast.lock.internal.engine.state.LockTable;
import dev.holdfast.lock.internal.engine.task.AcquireLimiter;
import dev.holdfast.lock.internal.engine.task.AdaptiveLimit;
import dev.holdfast.lock.internal.engine.task.MaintenanceLoop;
import dev.holdfast.lock.internal.engine.upkeep.CleanupRetrier;
import dev.holdfast.lock.internal.engine.upkeep.GuaranteeMonitor;
import dev.holdfast.lock.internal.engine.upkeep.LeakDetector;
import dev.holdfast.lock.internal.engine.upkeep.LeaseConfirmer;
import dev.holdfast.lock.internal.engine.upkeep.LeaseRenewer;
import dev.holdfast.lock.internal.engine.upkeep.PollingGaps;
import dev.holdfast.lock.internal.engine.upkeep.Releaser;
import dev.holdfast.lock.internal.engine.upkeep.TokenValidator;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.util.function.Function;

/** An open backend that met the requirements, and the engine components that work with it. */
record OpenBackend(
        LockBackend backend,
        GuaranteeMonitor guarantees,
        AcquireOperation.Context acquireContext,
        LeaseConfirmer confirmer,
        Shutdown shutdown) {
    /** Wires the components. They start no work until the first acquire. */
    static OpenBackend wire(
            EngineConfig config,
            LockBackend backend,
            Observed atOpen,
            ClientState client,
            Function<LeaseHandle, Lease> leaseFactory) {
        HoldModel holdModel = atOpen.effective().hold();
        LockTable table = client.table();
        MaintenanceLoop loop = client.loop();
        table.setTurnsPerLock(Math.max(1, backend.contendersPerName()));
        GuaranteeMonitor guarantees = new GuaranteeMonitor(config, backend, client, atOpen);
        LeakDetector leaks = new LeakDetector(config.time(), client.log(), leaseFactory);
        TokenValidator tokens = new TokenValidator(backend);
        AdaptiveLimit cleanupLimit = new AdaptiveLimit(config.time(), backend, config.operationTimeout(), null);
        CleanupRetrier cleanup = new CleanupRetrier(config, backend, holdModel, loop, cleanupLimit);
        LeaseRenewer renewer = new LeaseRenewer(config, backend, loop);
        PollingGaps gaps = new PollingGaps(backend, atOpen.effective());
        Releaser releaser = new Releaser(config, backend, holdModel, client, tokens, renewer, cleanup, gaps);
        GrantAcceptor grants = new GrantAcceptor(config, table, guarantees, tokens, renewer, releaser, cleanup, leaks);
        AttemptCanceller canceller = new AttemptCanceller(config, table, cleanup);
        AdaptiveLimit acquireLimit = new AdaptiveLimit(config.time(), backend, config.operationTimeout(), cleanupLimit);
        AcquireLimiter limiter = new AcquireLimiter(config.time(), loop, acquireLimit, renewer::isRenewalPending);
        loop.add(limiter);
        loop.add(renewer);
        loop.add(guarantees);
        loop.add(leaks);
        loop.keepThreadWhile(() -> !table.isEmpty() || cleanup.hasTasks());
        return new OpenBackend(
                backend,
                guarantees,
                new AcquireOperation.Context(
                        config,
                        backend,
                        client,
                        new OwnerIds(config.time()),
                        limiter,
                        tokens,
                        grants,
                        canceller,
                        cleanup,
                        releaser,
                        gaps),
                new LeaseConfirmer(config, renewer, backend.renewsOnSharedPool()),
                new Shutdown(config, backend, client, limiter, releaser, cleanup));
    }
}
