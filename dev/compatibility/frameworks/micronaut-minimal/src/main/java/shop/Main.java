package shop;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import io.micronaut.context.ApplicationContext;

/** Takes a lock without any of the module's optional libraries. */
public class Main {
    public static void main(String[] arguments) throws InterruptedException {
        try (ApplicationContext context = ApplicationContext.run()) {
            LockClient locks = context.getBean(LockClient.class);
            locks.run(LockRequest.of("lock"), lease -> System.out.println("locked in " + locks.namespace()));
        }
    }
}
