package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.fault.FaultScenario;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A {@link Victim} in this JVM, for which a network partition simulates the crash or pause. */
final class PartitionedVictim implements Victim {
    private final CheckContext ctx;
    private final TestClient client;
    private @Nullable Lease lease;

    PartitionedVictim(CheckContext ctx) throws Exception {
        this.ctx = ctx;
        client = ctx.newImpatientClient().warmUp();
    }

    private Lease lease() {
        return Objects.requireNonNull(lease);
    }

    @Override
    public long acquire(LockRequest request) throws Exception {
        lease = client.assertAcquires(request);
        return FaultScenario.tokenOrZero(lease());
    }

    @Override
    public long validUntil() {
        return ctx.now() + lease().remaining().toNanos();
    }

    @Override
    public String crash() throws Exception {
        client.partition();
        VerifiedFaults.assertActive(ctx, client);
        return "simulated crash: no traffic from the holder arrives any more";
    }

    @Override
    public String pause() throws Exception {
        client.partition();
        VerifiedFaults.assertActive(ctx, client);
        return "simulated pause: no traffic from the holder arrives for longer than its lease";
    }

    @Override
    public void resume() {
        client.heal();
    }

    @Override
    public boolean believesItHolds() {
        return lease().isHeld();
    }
}
