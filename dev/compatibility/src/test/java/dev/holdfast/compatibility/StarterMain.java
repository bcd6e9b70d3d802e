package dev.holdfast.compatibility;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/**
 * Runs on an application's class path, with a URI and Spring Boot's properties as arguments. Exits with 0 if the
 * starter's client locks at that URI, and releases its lock at shutdown.
 */
@EnableAutoConfiguration
final class StarterMain {
    public static void main(String[] arguments) throws InterruptedException {
        try (LockClient operator = LockProviders.open(arguments[0])) {
            try (var context = SpringApplication.run(StarterMain.class, arguments)) {
                var lease = context.getBean(LockClient.class).acquire(LockRequest.of("job"));
                if (operator.inspect("job").orElseThrow().holder().isEmpty() || !lease.isHeld()) {
                    throw new AssertionError("The application locks elsewhere");
                }
            }
            if (operator.inspect("job").orElseThrow().holder().isPresent()) {
                throw new AssertionError("The lock is still held");
            }
        }
    }
}
