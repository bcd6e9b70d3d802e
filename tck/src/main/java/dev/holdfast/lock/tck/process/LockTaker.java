package dev.holdfast.lock.tck.process;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.internal.adapter.AdapterUri;
import dev.holdfast.lock.tck.internal.fixture.LockDriver;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The main class of a child process that runs a lock client. It reads one command per line from standard input and
 * writes responses to standard output. {@link TakerProcess} controls it.
 *
 * <pre>
 * open URI                        → ready; the commands from here to "leave" need this client
 * acquire NAME WAIT_MS LEASE_MS   → granted ID TOKEN|- BEFORE AFTER, or busy
 * fixed NAME WAIT_MS LEASE_MS     → like acquire, with a lease that is not renewed
 * shared NAME WAIT_MS LEASE_MS    → like acquire, as a reader
 * state NAME                      → STATE REMAINING_MS NOW
 * loss NAME                       → CAUSE, once the lease is lost
 * release NAME                    → OUTCOME BEFORE AFTER
 * watch NAME                      → "held ID NOW" every few ms while held, then "ended ID NOW"; does not block
 * sample NAME COUNT               → tries every few ms and releases at once; "hold ..." per grant, then done
 * loop NAME COUNT HOLD_MS         → "hold ID TOKEN|- BEFORE AFTER RELEASING" per grant, then done
 * clock                           → System.currentTimeMillis()
 * leave                           → returns from main without closing the client
 * close                           → closes the client; closed
 * </pre>
 *
 * Besides these responses, the process reports each grant as "lease NAME ID TOKEN|- BEFORE AFTER". While that lease is
 * valid, "held ID NOW" follows at once, before each command, and every 10 ms.
 *
 * <p>All other times are {@code System.nanoTime()}. At the end of its input, the process closes the client and returns
 * from main, or exits if it has no client. A failed command produces a line that starts with "error".
 */
final class LockTaker {
    static final String CLOSED = "closed";

    /** Must not exceed the session timeout of any harness. */
    private static final Duration LOOP_LEASE = Duration.ofSeconds(2);

    private static final Duration SAMPLE_INTERVAL = Duration.ofMillis(3);
    private static final Duration REPORT_INTERVAL = Duration.ofMillis(10);
    private static final int OPEN_ATTEMPTS = 5;

    private final LockDriver locks;
    private final PrintStream out;
    private final Map<String, Lease> held = new ConcurrentHashMap<>();
    private final List<Thread> watchers = new ArrayList<>();

    private LockTaker(LockDriver locks, PrintStream out) {
        this.locks = locks;
        this.out = out;
    }

    /** Runs the command loop; see the class description. */
    public static void main(String[] args) throws IOException {
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        LockTaker taker = null;
        for (String line; (line = in.readLine()) != null; ) {
            String[] command = line.split(" ", -1);
            try {
                switch (command[0]) {
                    case "open" -> {
                        taker = new LockTaker(open(line.substring("open ".length())), out);
                        out.println("ready");
                    }
                    case "clock" -> out.println(System.currentTimeMillis());
                    case "leave" -> {
                        out.println("left");
                        return;
                    }
                    case "close" -> {
                        if (taker != null) {
                            taker.close();
                            taker = null;
                        }
                        out.println(CLOSED);
                    }
                    default ->
                        Objects.requireNonNull(taker, "no client is open").execute(command);
                }
            } catch (RuntimeException e) {
                out.println("error " + e);
            } catch (InterruptedException e) {
                return;
            }
        }
        if (taker != null) {
            taker.locks.close();
        } else {
            // Exit even if the provider left threads running.
            System.exit(0);
        }
    }

    private void close() throws InterruptedException {
        locks.close();
        for (Thread watcher : watchers) {
            watcher.join();
        }
    }

    /** Retries, because class loading can make the first request of a process exceed a short timeout. */
    private static LockDriver open(String uri) throws InterruptedException {
        for (int attempt = 1; ; attempt++) {
            try {
                return AdapterUri.matches(uri) ? AdapterUri.open(uri) : LockDriver.of(LockProviders.open(uri));
            } catch (LockUnavailableException e) {
                if (attempt == OPEN_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    private void execute(String[] command) throws InterruptedException {
        held.values().forEach(this::reportValidity);
        String name = command[1];
        switch (command[0]) {
            case "acquire" -> acquire(LockRequest.of(name).lease(millis(command[3])), millis(command[2]));
            case "fixed" -> acquire(LockRequest.of(name).fixedLease(millis(command[3])), millis(command[2]));
            case "shared" -> acquire(LockRequest.of(name).shared().lease(millis(command[3])), millis(command[2]));
            case "state" -> {
                long now = System.nanoTime();
                Lease lease = lease(name);
                out.println(lease.state() + " " + lease.remaining().toMillis() + " " + now);
            }
            case "loss" -> lease(name).onLost(loss -> out.println(loss.cause()));
            case "release" -> {
                Lease lease = lease(name);
                long before = System.nanoTime();
                out.println(lease.release() + " " + before + " " + System.nanoTime());
            }
            case "watch" -> {
                Lease lease = lease(name);
                watch(lease, SAMPLE_INTERVAL, () -> out.println("ended " + lease.id() + " " + System.nanoTime()));
            }
            case "sample" -> sample(name, Integer.parseInt(command[2]));
            case "loop" -> loop(name, Integer.parseInt(command[2]), millis(command[3]));
            default -> throw new IllegalArgumentException("unknown command " + command[0]);
        }
    }

    private void acquire(LockRequest request, Duration wait) throws InterruptedException {
        long before = System.nanoTime();
        Optional<Lease> lease = locks.tryAcquire(request.waitUpTo(wait));
        long after = System.nanoTime();
        if (lease.isEmpty()) {
            out.println("busy");
            return;
        }
        reportGrant(lease.get(), before, after);
        held.put(request.name(), lease.get());
        watch(lease.get(), REPORT_INTERVAL, () -> {});
        out.println("granted " + describe(lease.get()) + " " + before + " " + after);
    }

    private void reportGrant(Lease lease, long before, long after) {
        out.println("lease " + lease.name() + " " + describe(lease) + " " + before + " " + after);
        reportValidity(lease);
    }

    /** Returns whether the lease is valid, and if so reports that. */
    private boolean reportValidity(Lease lease) {
        // Read the time first: the lease was valid at that time if it is still valid afterwards.
        long now = System.nanoTime();
        boolean valid = lease.isHeld();
        if (valid) {
            out.println("held " + lease.id() + " " + now);
        }
        return valid;
    }

    private void watch(Lease lease, Duration interval, Runnable onEnd) {
        Thread thread = new Thread(
                () -> {
                    while (reportValidity(lease)) {
                        Pause.of(interval);
                    }
                    onEnd.run();
                },
                "watch");
        thread.setDaemon(true);
        thread.start();
        watchers.add(thread);
    }

    private void sample(String name, int count) throws InterruptedException {
        for (int i = 0; i < count; i++) {
            long before = System.nanoTime();
            try {
                Optional<Lease> lease = locks.tryAcquire(LockRequest.of(name).lease(LOOP_LEASE));
                if (lease.isPresent()) {
                    long after = System.nanoTime();
                    reportGrant(lease.get(), before, after);
                    out.println("hold " + describe(lease.get()) + " " + before + " " + after + " " + System.nanoTime());
                    lease.get().close();
                }
            } catch (LockUnavailableException e) {
                // A failed sample proves nothing; take the next one.
            }
            Pause.of(SAMPLE_INTERVAL);
        }
        out.println("done");
    }

    private void loop(String name, int count, Duration hold) throws InterruptedException {
        for (int i = 0; i < count; i++) {
            long before = System.nanoTime();
            try (Lease lease = locks.tryAcquire(
                            LockRequest.of(name).waitUpTo(Duration.ofMinutes(1)).lease(LOOP_LEASE))
                    .orElseThrow(() -> new IllegalStateException(name + " was busy for a minute"))) {
                long after = System.nanoTime();
                reportGrant(lease, before, after);
                Pause.of(hold);
                reportValidity(lease);
                out.println("hold " + describe(lease) + " " + before + " " + after + " " + System.nanoTime());
            }
        }
        out.println("done");
    }

    private Lease lease(String name) {
        Lease lease = held.get(name);
        if (lease == null) {
            throw new IllegalStateException(name + " was not acquired");
        }
        return lease;
    }

    private static String describe(Lease lease) {
        return lease.id() + " " + (lease.findToken().isPresent() ? String.valueOf(lease.token()) : "-");
    }

    private static Duration millis(String text) {
        return Duration.ofMillis(Long.parseLong(text));
    }
}
