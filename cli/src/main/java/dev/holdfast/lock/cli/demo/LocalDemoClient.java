package dev.holdfast.lock.cli.demo;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A demo client in this process. */
final class LocalDemoClient implements DemoClient {
    private static final LeaseLoss UNKNOWN_LOSS = new LeaseLoss(LeaseLoss.Cause.EXPIRED, "no reason was given");

    private final String name;
    private final LockClient client;
    private @Nullable Lease lease;

    LocalDemoClient(String name, LockClient client) {
        this.name = name;
        this.client = client;
    }

    @Override
    public Grant acquire(Request wanted) throws InterruptedException {
        LockRequest request = LockRequest.of(wanted.lock()).waitUpTo(wanted.timeout());
        Lease granted =
                client.acquire(wanted.renewed() ? request.lease(wanted.lease()) : request.fixedLease(wanted.lease()));
        lease = granted;
        return new Grant(granted.findToken(), granted.duration());
    }

    @Override
    public LeaseStatus leaseStatus() {
        Lease current = lease();
        Duration remaining = current.remaining();
        LeaseState state = current.state();
        if (state != LeaseState.LOST) {
            return new LeaseStatus(state, remaining, "");
        }
        CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
        current.onLost(loss::complete);
        LeaseLoss reported =
                loss.completeOnTimeout(UNKNOWN_LOSS, 1, TimeUnit.SECONDS).join();
        return new LeaseStatus(state, remaining, reported.detail());
    }

    @Override
    public Write write(int value) {
        Lease current = lease();
        return new Write(value, current.findToken(), current.id());
    }

    @Override
    public void release() {
        lease().close();
    }

    @Override
    public void run(CounterWorkload workload) throws InterruptedException {
        workload.run(name, client);
    }

    @Override
    public boolean canBePaused() {
        return false;
    }

    @Override
    public String pause() {
        return "its thread is idle";
    }

    @Override
    public String resume() {
        return "continues";
    }

    @Override
    public void close() {
        client.close();
    }

    @Override
    public void kill() {
        // The client ends with this process.
    }

    private Lease lease() {
        if (lease == null) {
            throw new IllegalStateException(name + "  holds no lease");
        }
        return lease;
    }
}
