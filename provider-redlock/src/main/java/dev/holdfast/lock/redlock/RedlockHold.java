package dev.holdfast.lock.redlock;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;

/** A held lock: an attempt that has the votes of a quorum. Redlock has no fencing tokens. */
final class RedlockHold implements Hold {
    private final QuorumAttempt attempt;
    private final QuorumRenewer renewer;
    private final QuorumReleaser releaser;

    RedlockHold(QuorumAttempt attempt, QuorumRenewer renewer, QuorumReleaser releaser) {
        this.attempt = attempt;
        this.renewer = renewer;
        this.releaser = releaser;
    }

    QuorumAttempt attempt() {
        return attempt;
    }

    @Override
    public OptionalLong token() {
        return OptionalLong.empty();
    }

    @Override
    public HoldState renew(Duration lease, long deadline) throws InterruptedException {
        return renewer.renew(List.of(attempt), List.of(lease), deadline).get(0);
    }

    @Override
    public HoldState check(long deadline) throws InterruptedException {
        return renewer.check(attempt, deadline);
    }

    @Override
    public ReleaseOutcome release(long deadline) throws InterruptedException {
        return releaser.release(attempt, deadline);
    }

    @Override
    public boolean expireAfter(Duration remaining, long deadline) throws BackendException, InterruptedException {
        releaser.expireAfter(attempt, remaining, deadline);
        return true;
    }

    @Override
    public String toString() {
        return "RedlockHold[" + attempt + "]";
    }
}
