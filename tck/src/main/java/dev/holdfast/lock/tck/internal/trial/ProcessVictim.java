package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.process.TakerProcess;
import java.time.Duration;

/** A {@link Victim} in a separate JVM, which is killed or stopped with a signal. */
final class ProcessVictim implements Victim {
    private final CheckContext ctx;
    private final TakerProcess process;
    private String name = "";

    ProcessVictim(CheckContext ctx, TakerProcess process) {
        this.ctx = ctx;
        this.process = process;
    }

    @Override
    public long acquire(LockRequest request) throws Exception {
        name = request.name();
        return Processes.assertAcquires(ctx, process, name, Duration.ZERO, request.isShared())
                .token()
                .orElse(0);
    }

    @Override
    public long validUntil() throws Exception {
        return process.promisedUntil(name);
    }

    @Override
    public String crash() throws Exception {
        process.kill();
        return "the holder's JVM is killed";
    }

    @Override
    public String pause() throws Exception {
        process.stop();
        return "the holder's JVM is stopped by SIGSTOP for longer than its lease";
    }

    @Override
    public void resume() throws Exception {
        process.cont();
    }

    @Override
    public boolean believesItHolds() throws Exception {
        return process.state(name).equals(LeaseState.HELD.toString());
    }
}
