package dev.holdfast.spring.transactions;

import dev.holdfast.spring.DistributedLock;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

/** A bean whose methods run the given work under a lock, and begin no transaction. */
class Locked {
    @DistributedLock(name = "#p0", waitUpTo = "1m")
    public void plain(String name, Work work) throws Exception {
        work.run();
    }

    @Transactional(propagation = Propagation.NOT_SUPPORTED)
    @DistributedLock(name = "item", waitUpTo = "1m")
    public void suspending(Work work) throws Exception {
        work.run();
    }

    @DistributedLock(name = "item", skipIfBusy = true, holdAtLeast = "1m")
    public void oncePerMinute(Work work) throws Exception {
        work.run();
    }

    @DistributedLock(name = "item", lease = "10h", maxHold = "15m")
    public void limited(Work work) throws Exception {
        work.run();
    }
}
