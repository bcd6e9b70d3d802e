package dev.holdfast.spring.internal.scope;

import dev.holdfast.lock.Lease;
import java.util.concurrent.atomic.AtomicInteger;

/** A permit that nested blocking calls share, because the client reenters only plain locks. */
public record SharedPermit(Lease lease, int permits, AtomicInteger users) {
    public SharedPermit(Lease lease, int permits) {
        this(lease, permits, new AtomicInteger(1));
    }

    /** Adds a user, unless the permit has been released. */
    public boolean retain() {
        return users.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
    }

    /** Removes a user, and returns whether the caller must release the lease. */
    boolean leave() {
        return users.decrementAndGet() == 0;
    }
}
