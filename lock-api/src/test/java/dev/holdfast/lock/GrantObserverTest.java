package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.support.GrantObserver;
import dev.holdfast.lock.spi.support.ThreadOwner;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Covers the parts of the contract that the starter's {@code EarlyReleaseTest} cannot see. */
class GrantObserverTest {
    private static final LockRequest X = LockRequest.of("x");

    @AutoClose
    private final LockClient locks = LockProviders.open("memory://" + UUID.randomUUID());

    @Test
    void seesOnlyBlockingCallsWhileItIsRegistered() throws Exception {
        List<String> names = new CopyOnWriteArrayList<>();
        GrantObserver observer = (name, released) -> names.add(name);
        LockListener.Registration registration = locks.addListener(observer);
        locks.acquire(LockRequest.of("blocking")).close();
        locks.acquireAsync(LockRequest.of("async")).join().close();
        locks.acquire(LockRequest.of("integration").owner((ThreadOwner) thread -> false))
                .close();
        registration.close();
        locks.acquire(LockRequest.of("later")).close();
        assertThat(names).containsExactly("blocking");
    }

    @Test
    void aLossIsNoRelease() throws Exception {
        List<BooleanSupplier> grants = new ArrayList<>();
        locks.addListener((GrantObserver) (name, released) -> grants.add(released));
        try (Lease lease = locks.acquire(X)) {
            lease.reportLoss("rejected");
        }
        locks.acquire(X).close();
        assertThat(grants).extracting(BooleanSupplier::getAsBoolean).containsExactly(false, true);
    }

    @Test
    void aFailingObserverLeavesNothingLocked() throws Exception {
        List<LockRequest> group = Stream.of("a", "x", "z").map(LockRequest::of).toList();
        GrantObserver failing = (name, released) -> {
            if (name.equals("x")) {
                throw new ArithmeticException();
            }
        };
        LockListener.Registration registration = locks.addListener(failing);
        assertThatThrownBy(() -> locks.acquire(X)).isInstanceOf(ArithmeticException.class);
        assertThatThrownBy(() -> locks.asLock(X).lock()).isInstanceOf(ArithmeticException.class);
        assertThatThrownBy(() -> locks.acquireAll(group)).isInstanceOf(ArithmeticException.class);
        registration.close();
        try (LeaseGroup all = locks.acquireAll(group)) {
            assertThat(all.isHeld()).isTrue();
        }
    }
}
