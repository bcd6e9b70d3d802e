package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.KeeperException.Code;
import org.jspecify.annotations.Nullable;

/**
 * Verifies that the leader has restarted the timeout of a shared session since the backend opened.
 *
 * <p>The earlier activity of a shared session cannot be observed, so the leader may be about to expire it. The check
 * passes when a sync succeeds that was sent after {@link LeaderContact} had evidence. That also covers the leases that
 * were granted before, because they end within one session timeout of the opening. This class is thread-safe.
 *
 * <p>Only a reconnect would restart the timeout at once, and that suspends the application's other Curator recipes.
 */
final class SessionActivityCheck {
    private final SessionManager sessions;
    private final LeaderContact contact;
    private final TimeSource time;
    private final Runnable requestProbe;
    private final CompletableFuture<Void> passed = new CompletableFuture<>();
    private volatile TimeSource.@Nullable Timer timer;

    /** Creates a check that calls {@code requestProbe} when {@link #run} should be called again. */
    SessionActivityCheck(CuratorClient client, SessionManager sessions, TimeSource time, Runnable requestProbe) {
        this.sessions = sessions;
        this.contact = client.leaderContact();
        this.time = time;
        this.requestProbe = requestProbe;
        if (client.isOwned()) {
            // The leader handles the connect that starts the session.
            passed.complete(null);
        }
    }

    /** Returns whether the check has passed, now or earlier. Must not be called concurrently. */
    boolean run(Session session, long deadline) throws BackendException, InterruptedException {
        if (passed.isDone()) {
            return true;
        }
        boolean hadEvidence = contact.hasEvidence(time.nanoTime(), session.timeout());
        long sentAt = time.nanoTime();
        Code code = sessions.await(session.sync("/"), deadline, "sync").code();
        if (code != Code.OK) {
            throw ZooKeeperErrors.failed(sessions.servers(), "sync", code);
        }
        long now = time.nanoTime();
        contact.requestCompleted(sentAt, now, session.timeout());
        cancel();
        if (hadEvidence) {
            passed.complete(null);
        } else {
            timer = time.schedule(requestProbe, contact.evidenceDueAt(now, session.timeout()));
        }
        return hadEvidence;
    }

    /** Waits until the check has passed, and returns whether it has. */
    boolean await(long deadline) throws InterruptedException {
        return time.await(passed, deadline);
    }

    /** Cancels the pending request for a probe. */
    void cancel() {
        TimeSource.Timer pending = timer;
        if (pending != null) {
            pending.cancel();
        }
    }
}
