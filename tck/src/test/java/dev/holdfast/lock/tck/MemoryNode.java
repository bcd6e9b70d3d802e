package dev.holdfast.lock.tck;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;

/** Exposes the faults of the memory server as a {@link ServerNode}. */
final class MemoryNode implements ServerNode {
    private final MemoryServer server;
    private final Clock clock;
    private int powerLosses;

    MemoryNode(MemoryServer server, Clock clock) {
        this.server = server;
        this.clock = clock;
    }

    @Override
    public String name() {
        return "the memory server";
    }

    @Override
    public boolean answers() {
        try (LockClient client = clock.delegate()
                .open(
                        MemoryLockProvider.on(server.link()),
                        LockOptions.builder("memory")
                                .option("operation-timeout", "10ms")
                                .build())) {
            client.tryAcquire(LockRequest.of("probe")).ifPresent(Lease::release);
            return true;
        } catch (LockException e) {
            return false;
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public void kill() {
        server.kill();
    }

    @Override
    public void restart() {
        server.start();
    }

    @Override
    public void restartEmpty() {
        server.start();
        server.wipe();
    }

    @Override
    public void pause() {
        server.pause();
    }

    @Override
    public void resume() {
        server.resume();
    }

    /** The server has no disk, so a power loss is the same as a kill. */
    @Override
    public void losePower() {
        powerLosses++;
        server.kill();
    }

    @Override
    public boolean hasLostUnsynced() {
        return powerLosses > 0;
    }
}
