package dev.holdfast.spring.transactions;

import static dev.holdfast.spring.transactions.Instance.ITEM;
import static java.time.Duration.ofMinutes;

import dev.holdfast.lock.LockRequest;

/** How an application takes a lock. A transaction applies the same rules to both. */
enum Way {
    ANNOTATION,
    CLIENT;

    void lock(Instance app, Work work) throws Exception {
        lock(app, "item", work);
    }

    void lock(Instance app, String name, Work work) throws Exception {
        switch (this) {
            case ANNOTATION -> app.locked.plain(name, work);
            case CLIENT -> app.locks.run(LockRequest.of(name).reentrant().waitUpTo(ofMinutes(1)), lease -> work.run());
        }
    }

    /** Skips the work for a minute after its last run. */
    void oncePerMinute(Instance app, Work work) throws Exception {
        switch (this) {
            case ANNOTATION -> app.locked.oncePerMinute(work);
            case CLIENT -> app.locks.tryRun(ITEM.holdAtLeast(ofMinutes(1)), lease -> work.run());
        }
    }

    /** Locks with a maxHold of 15 minutes, and a lease that outlasts the test. */
    void limited(Instance app, Work work) throws Exception {
        switch (this) {
            case ANNOTATION -> app.locked.limited(work);
            case CLIENT -> app.locks.run(ITEM.lease(ofMinutes(600)).maxHold(ofMinutes(15)), lease -> work.run());
        }
    }
}
