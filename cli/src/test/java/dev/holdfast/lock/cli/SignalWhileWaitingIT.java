package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Jvm;
import java.io.BufferedReader;
import java.lang.ref.Reference;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** SIGTERM to a {@code holdfast run} that is queued on the server. */
class SignalWhileWaitingIT {
    @Test
    @Timeout(120)
    void theCommandLeavesTheQueueAndStartsNoProgram() throws Exception {
        Process child = Jvm.java()
                .main(Child.class)
                .builder()
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        try (BufferedReader out = child.inputReader(StandardCharsets.UTF_8)) {
            assertThat(out.readLine()).isEqualTo("waiters: 1");
            // Unlike Process.destroy, this leaves the streams open.
            assertThat(child.toHandle().destroy()).isTrue();
            assertThat(out.lines()).containsExactly("waiters: 0");
            assertThat(child.waitFor()).isEqualTo(128 + 15);
        } finally {
            child.destroyForcibly();
        }
    }

    /** Holds a lock on a memory server, runs the command against it, and reports the length of its queue. */
    static final class Child {
        private static final String URI = "memory:?fair=true";

        public static void main(String[] args) throws Exception {
            LockClient holder = LockProviders.open(URI);
            Lease held = holder.acquire(LockRequest.of("job"));
            Runtime.getRuntime().addShutdownHook(new Thread(() -> reportWaiters(holder, 0)));
            new Thread(() -> reportWaiters(holder, 1)).start();
            try {
                Holdfast.main(new String[] {"run", "--name=job", "--wait=5m", URI, "--", "echo", "started"});
            } finally {
                Reference.reachabilityFence(held);
            }
        }

        private static void reportWaiters(LockClient client, int expected) {
            long limit = System.nanoTime() + TimeUnit.SECONDS.toNanos(40);
            try {
                int waiters;
                do {
                    Thread.sleep(20);
                    waiters = client.inspect("job")
                            .orElseThrow()
                            .waiters()
                            .orElseThrow()
                            .size();
                } while (waiters != expected && System.nanoTime() - limit < 0);
                System.out.println("waiters: " + waiters);
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
