package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.Optional;

/** Recognises an adapter's lock that ends only with its connection. Every check that waits for an expiry then fails. */
final class ConnectionDiagnosis {
    private ConnectionDiagnosis() {}

    /** Returns the cause and the remedy, if a lock outlasts its holder's partition but not a connection reset. */
    static Optional<String> probe(CheckContext ctx) throws Exception {
        TestClient holder = ctx.newImpatientClient();
        TestClient rival = ctx.newClient();
        LockRequest request = ctx.request(ctx.newLockName());
        holder.assertAcquires(request);
        holder.partition();
        Duration silence = ctx.serverExpiry().multipliedBy(2).plus(ctx.livenessAllowance());
        if (rival.tryAcquire(request.waitUpTo(silence)).isPresent()) {
            return Optional.empty();
        }
        holder.resetConnections();
        return rival.tryAcquire(request.waitUpTo(ctx.handoffLimit()))
                .map(
                        freed ->
                                "the lock lives as long as its connection: the server kept it for a client that was silent for "
                                        + Describe.duration(silence)
                                        + ", and freed it at a connection reset. This check needs a lock that expires."
                                        + " Let the server close idle connections (wait_timeout in MySQL, idle_session_timeout in"
                                        + " PostgreSQL), keep them alive with pings, and declare that timeout with AdapterTck.session");
    }
}
