package dev.holdfast.spring.transactions;

import dev.holdfast.spring.DistributedLock;

/** A bean with a shared lock, which not every backend offers. */
class Reader {
    @DistributedLock(name = "item", shared = true)
    public void read(Work work) throws Exception {
        work.run();
    }
}
