package shop;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import io.quarkus.runtime.StartupEvent;
import jakarta.enterprise.event.Observes;

/** On request, makes startup fail while it holds a lock. */
class FailingStartup {
    void start(@Observes StartupEvent event, LockClient locks) throws InterruptedException {
        if (System.getenv("FAIL_STARTUP") != null) {
            Lease lease = locks.acquire(LockRequest.of("startup"));
            Runtime.getRuntime().addShutdownHook(new Thread(() -> System.out.println("held " + lease.isHeld())));
            throw new IllegalStateException("startup fails");
        }
    }
}
