package shop;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import io.quarkus.runtime.QuarkusApplication;
import io.quarkus.runtime.annotations.QuarkusMain;
import jakarta.inject.Inject;

/** Takes a lock without any of the module's optional libraries. */
@QuarkusMain
public class Main implements QuarkusApplication {
    @Inject
    LockClient locks;

    @Override
    public int run(String... arguments) throws InterruptedException {
        locks.run(LockRequest.of("lock"), lease -> System.out.println("locked in " + locks.namespace()));
        return 0;
    }
}
