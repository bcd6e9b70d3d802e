package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.util.Optional;

/**
 * An adapter's unlock that is on its way when a node fails. If the library neither repeats the request nor lets the lock
 * expire, the lock stays taken for as long as the client's session lives.
 */
public final class InFlightUnlock {
    private final CheckContext ctx;
    private final TestClient client;
    private final String name;

    /** Acquires a lock, and starts an unlock whose requests the proxies hold back. */
    public InFlightUnlock(CheckContext ctx) throws Exception {
        this.ctx = ctx;
        client = Clients.connected(ctx);
        name = ctx.newLockName();
        Lease held = client.assertAcquires(ctx.request(name));
        client.route().holdRequestsAfter(0, false);
        ctx.startTask("a release of " + client, () -> client.release(held));
    }

    /** Lets the requests go on. Call it as soon as the fault has begun. */
    public void deliver() {
        client.deliverDelayed();
        client.route().mend();
    }

    /** Asserts that the lock becomes free, at the latest by its expiry. */
    public void assertFreesLock(TestClient rival) throws InterruptedException {
        Optional<Lease> next;
        try {
            next = rival.tryAcquire(ctx.request(name).waitUpTo(ctx.serverExpiry()));
        } catch (LockUnavailableException e) {
            next = Optional.empty();
        }
        String reason =
                client + " unlocked it as the fault began (a client must repeat a failed unlock, or end its session)";
        rival.release(next.isPresent() ? next.get() : rival.assertAcquiresAfterRecovery(name, reason));
        client.close();
    }
}
