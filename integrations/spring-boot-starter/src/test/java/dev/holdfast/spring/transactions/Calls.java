package dev.holdfast.spring.transactions;

import dev.holdfast.spring.DistributedLock;
import java.util.List;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

/** A bean whose methods run the given work under their annotations. */
@Transactional(rollbackFor = Exception.class)
class Calls {
    public void write(Work work) throws Exception {
        work.run();
    }

    @Transactional(readOnly = true)
    public void read(Work work) throws Exception {
        work.run();
    }

    @Transactional(propagation = Propagation.REQUIRES_NEW)
    public void separately(Work work) throws Exception {
        work.run();
    }

    @Transactional(propagation = Propagation.NOT_SUPPORTED)
    public void suspended(Work work) throws Exception {
        work.run();
    }

    @Transactional(isolation = Isolation.READ_COMMITTED)
    public void readCommitted(Work work) throws Exception {
        work.run();
    }

    @Transactional(isolation = Isolation.REPEATABLE_READ)
    public void repeatableRead(Work work) throws Exception {
        work.run();
    }

    @DistributedLock(name = "#names", waitUpTo = "1m")
    public void locked(List<String> names, Work work) throws Exception {
        work.run();
    }

    @DistributedLock(name = "item", waitUpTo = "1m")
    public void locked(Work work) throws Exception {
        work.run();
    }

    @DistributedLock(name = "item", fenced = true)
    public void fenced(Work work) throws Exception {
        work.run();
    }

    @DistributedLock(name = "item", skipIfBusy = true, holdAtLeast = "1m")
    public void job(Work work) throws Exception {
        work.run();
    }

    @Transactional(propagation = Propagation.REQUIRES_NEW)
    @DistributedLock(name = "item")
    public void lockedSeparately(Work work) throws Exception {
        work.run();
    }
}
