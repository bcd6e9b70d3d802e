package dev.holdfast.compatibility;

import dev.holdfast.lock.Election;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.Require;
import java.time.Duration;

/**
 * A candidate of {@link ElectionIT}, with the arguments URI and label. It prints one line for each event: the time,
 * the kind and a value. It exits with its parent.
 */
final class CandidateMain {
    private static final Duration LEASE = Duration.ofSeconds(4);
    private static final String LOCK = "leader";

    private CandidateMain() {}

    public static void main(String[] arguments) throws InterruptedException {
        ProcessHandle parent = ProcessHandle.current().parent().orElseThrow();
        LockRequest request = LockRequest.of(LOCK).lease(LEASE).label(arguments[1]);
        // Three JVMs that load their classes at once can exceed the operation timeout of the first request.
        LockOptions.Builder options = LockOptions.parse(arguments[0]).toBuilder();
        options.option("connect", "lazy");
        try (LockClient locks = LockProviders.open(options.build(), Require.correctness());
                Election election = locks.elect(request, CandidateMain::lead)) {
            while (parent.isAlive()) {
                if (election.leadership().isEmpty()) {
                    reportLeader(locks);
                }
                Thread.sleep(100);
            }
        }
    }

    /** Works until it is interrupted. The lease was valid at each time that is printed as "leads". */
    private static void lead(Lease term) throws InterruptedException {
        try {
            while (true) {
                long now = System.nanoTime();
                if (term.isHeld()) {
                    print(now, "leads", term.token());
                }
                Thread.sleep(10);
            }
        } finally {
            print(System.nanoTime(), "ends", term.token());
        }
    }

    private static void reportLeader(LockClient locks) throws InterruptedException {
        long now = System.nanoTime();
        try {
            locks.inspect(LOCK)
                    .flatMap(LockStatus::holder)
                    .flatMap(LockStatus.Holder::label)
                    .ifPresent(label -> print(now, "sees", label));
        } catch (LockException e) {
            print(now, "fails", e.getClass().getSimpleName());
        }
    }

    private static void print(long time, String kind, Object value) {
        System.out.println(time + " " + kind + " " + value);
    }
}
