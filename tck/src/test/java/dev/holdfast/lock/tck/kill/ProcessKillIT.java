package dev.holdfast.lock.tck.kill;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that the TCK detects defects that show only between processes or on virtual threads. */
@Tag("full")
class ProcessKillIT extends RealTimeKillSupport {
    @Test
    void excludesNoOtherProcess() throws Exception {
        assertDetects(
                new OneTableForEachProcess(), "E1_processesExcludeEachOther", "of its lease left when A was granted");
        assertDetects(new OneTableForEachProcess(), "E5_contendingProcessesNeverOverlap", "is wrong: two holders");
        assertDetects(
                new OneTableForEachProcess(), "S4_pausedHoldersLateWriteIsRejected", "the token after the pause is ");
    }

    @Test
    void excludesNoProcessWithAnotherWallClock() throws Exception {
        assertDetects(new OneTableForEachProcess(), "E5_wallClocksThatDifferDoNotMatter", "evidence: two holders: ");
        assertDetects(new OneTableForEachProcess(), "L2_jumpsOfTheWallClockChangeNothing", "evidence: two holders: ");
    }

    /** Grants the first request for each lock, and reports every later one as busy. */
    private static final class GrantsOnce extends OneTableForEachProcess {
        private final Set<String> granted = ConcurrentHashMap.newKeySet();

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            return granted.add(attempt.name())
                    ? super.acquire(client, attempt, deadline)
                    : new AcquireResult.Busy(Duration.ofMillis(20));
        }
    }

    @Test
    void holderDoesNotKnowBeforeAnotherProcessIsGranted() throws Exception {
        assertDetects(
                new OneTableForEachProcess(),
                "S4_leaseOfAPausedProcessEndsBeforeTheNextGrant",
                "the merged history of a holder, a contender and an observer is wrong");
        assertDetects(
                new OneTableForEachProcess(),
                "S4_leaseOnPausedServersEndsBeforeTheNextGrant",
                "the servers have been paused for more than a lease, but P believes that it holds",
                // Reported instead if the process was starved of CPU until it lost its lease.
                "the merged history of a holder, a contender and an observer is wrong");
    }

    @Test
    void blocksWaitersBehindAKilledWaiter() throws Exception {
        assertDetects(new GrantsOnce(), "W8_killedWaiterDoesNotBlockTheQueue", "the waiter before it was killed");
    }

    @Test
    void keepsVirtualThreadsWaiting() throws Exception {
        assumeTrue(Runtime.version().feature() >= 21, "Java before 21 has no virtual threads");
        assertDetects(
                new GrantsOnce(),
                "P5_waitingVirtualThreadsDoNotPinTheirCarriers",
                "all 100 virtual threads get the lock");
    }

    @Test
    void keepsTheLockOfAKilledProcess() throws Exception {
        assertDetects(
                new OneTableForEachProcess() {
                    @Override
                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline) {
                        return new AcquireResult.Busy(Duration.ofMillis(20));
                    }
                },
                "L8_killedHolderBlocksForItsLeaseOnly",
                "its holder was killed");
    }
}
