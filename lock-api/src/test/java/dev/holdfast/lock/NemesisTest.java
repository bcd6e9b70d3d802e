package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Runs several clients under random faults on virtual time. Conflicting leases never overlap, tokens rise, no fenced update is
 * lost, each call returns within its bound, each loss is reported once, and nothing is left at the end. {@code
 * -Dnemesis.seed=N} runs one seed, and {@code -Dnemesis.runs=N} runs more seeds.
 */
class NemesisTest extends VirtualTimeTestBase {
    @Test
    @Timeout(value = 30, unit = TimeUnit.MINUTES)
    void guaranteesHoldUnderRandomFaults() throws Exception {
        Long seed = Long.getLong("nemesis.seed");
        if (seed != null) {
            run(seed);
            return;
        }
        boolean full = "full".equals(System.getProperty("holdfast.profile"));
        Random seeds = full ? new Random() : new Random(1);
        for (int i = Integer.getInteger("nemesis.runs", full ? 300 : 12); i > 0; i--) {
            run(seeds.nextInt(Integer.MAX_VALUE));
        }
    }

    private static void run(long seed) throws Exception {
        Run run = new Run(seed);
        try {
            run.run();
        } catch (Throwable e) {
            run.violation("the run ended with " + e, e);
        }
        if (!run.violations.isEmpty()) {
            fail("-Dnemesis.seed=" + seed + " " + run.settings() + "\n" + String.join("\n", run.violations)
                    + (Boolean.getBoolean("nemesis.trace") ? "\n\n" + String.join("\n", run.trace) : ""));
        }
    }

    private static final class Run {
        private static final long OPERATION = ms(2000);
        private static final long CLOSE = ms(5000);
        private static final long SLACK = ms(250);
        private static final long LONGEST_LEASE = ms(6000);

        final Random random;
        final VirtualTime time = new VirtualTime();
        final boolean durable;
        final boolean loses;
        final boolean revokes;
        final int contenders;
        final int names;
        final boolean faults;
        final int readsInFour;
        final MemoryServer server;
        final List<Participant> participants = new ArrayList<>();
        final Queue<String> violations = new ConcurrentLinkedQueue<>();
        final Queue<String> trace = new ConcurrentLinkedQueue<>();
        final List<Resource> resources = new ArrayList<>();

        Run(long seed) {
            random = new Random(seed);
            durable = random.nextInt(4) != 0;
            loses = !durable || random.nextInt(8) == 0;
            revokes = random.nextInt(4) == 0;
            contenders = 1 + random.nextInt(2);
            names = 1 + random.nextInt(2);
            faults = random.nextInt(8) != 0;
            readsInFour = random.nextInt(4);
            server = durable ? MemoryServer.durable(time) : MemoryServer.create(time);
        }

        String settings() {
            return "durable %s, loses %s, revokes %s, contenders %d, names %d, faults %s, reads %d/4, participants %s"
                    .formatted(durable, loses, revokes, contenders, names, faults, readsInFour, participants);
        }

        static long ms(long millis) {
            return Duration.ofMillis(millis).toNanos();
        }

        void note(String what) {
            trace.add("%,15d %s %s"
                    .formatted(time.nanoTime(), Thread.currentThread().getName(), what));
        }

        void violation(String what, Throwable... causes) {
            StringBuilder text = new StringBuilder("%,d: %s".formatted(time.nanoTime(), what));
            for (Throwable cause : causes) {
                for (StackTraceElement at : cause.getStackTrace()) {
                    if (at.getClassName().startsWith("dev.holdfast")) {
                        text.append("\n    ").append(at);
                    }
                }
            }
            note("VIOLATION " + what);
            violations.add(text.toString());
        }

        /** The data that one lock protects. */
        static final class Resource {
            final String name;
            final FencedResource fence;
            final Set<Held> held = ConcurrentHashMap.newKeySet();
            final AtomicLong highest = new AtomicLong();
            final AtomicLong highestOfWriters = new AtomicLong();
            int counter;

            Resource(String name) {
                this.name = name;
                fence = FencedResource.inMemory(name);
            }
        }

        record Held(Participant participant, Lease lease) {}

        final class Participant {
            final int number;
            final MemoryServer.Link link = server.link();
            final boolean fair = random.nextInt(3) != 0;
            final LockClient client;
            final List<Worker> workers = new ArrayList<>();
            volatile long closedAt = -1;

            Participant(int number) {
                this.number = number;
                ScriptedProvider provider = new ScriptedProvider(link);
                provider.contenders = contenders;
                provider.subscribe = (memory, name, mayBeFree, deadline) -> memory.subscribe(name, mayBeFree, deadline);
                LockOptions options =
                        LockOptions.builder("memory").option("fair", "" + fair).build();
                client = LockClient.open(provider, options, time);
                for (int i = 1 + random.nextInt(4); i > 0; i--) {
                    workers.add(new Worker(this, new Random(random.nextLong()), number + "." + i));
                }
            }

            @Override
            public String toString() {
                return number + (fair ? " fair" : " unfair") + " with " + workers.size();
            }
        }

        void run() throws Exception {
            Set<Thread> foreign = new HashSet<>(Thread.getAllStackTraces().keySet());
            for (int i = 0; i < names; i++) {
                resources.add(new Resource("n" + i));
            }
            time.run(() -> {
                for (int i = 2 + random.nextInt(3); i > 0; i--) {
                    participants.add(new Participant(i));
                }
                participants.forEach(p -> p.workers.forEach(Worker::start));
                for (int i = faults ? 5 + random.nextInt(25) : 0; i > 0; i--) {
                    time.sleep(pause(random, 400));
                    disturb();
                }
                heal();
                for (Participant participant : participants) {
                    for (Worker worker : participant.workers) {
                        if (!time.await(worker.ended, time.nanoTime() + ms(600_000))) {
                            violation(worker.name + " hangs in " + worker.call, stack(worker.thread));
                        }
                    }
                }
                if (!violations.isEmpty()) {
                    return null;
                }
                end();
                return null;
            });
            for (Thread thread : Thread.getAllStackTraces().keySet()) {
                if (!foreign.contains(thread) && stackOfLibrary(thread)) {
                    thread.join(2_000);
                    if (thread.isAlive()) {
                        violation("a thread is left: " + thread, stack(thread));
                    }
                }
            }
        }

        private boolean stackOfLibrary(Thread thread) {
            for (StackTraceElement at : thread.getStackTrace()) {
                if (at.getClassName().startsWith("dev.holdfast")) {
                    return true;
                }
            }
            return false;
        }

        private Throwable stack(Thread thread) {
            Throwable stack = new Throwable();
            stack.setStackTrace(thread.getStackTrace());
            return stack;
        }

        static Duration pause(Random random, int millis) {
            return Duration.ofNanos(random.nextLong(ms(millis)) + 1);
        }

        /** Injects one fault, or heals a link. */
        void disturb() throws InterruptedException {
            Participant participant = participants.get(random.nextInt(participants.size()));
            String name = "n" + random.nextInt(names);
            switch (random.nextInt(14)) {
                case 0 -> {
                    note("hold " + participant);
                    participant.link.hold();
                }
                case 1 -> {
                    note("cut " + participant);
                    participant.link.cut();
                }
                case 2 -> {
                    note("delay " + participant);
                    participant.link.delay(pause(random, random.nextInt(4) == 0 ? 1500 : 60));
                }
                case 3 -> {
                    note("dropNextReply " + participant);
                    participant.link.dropNextReply();
                }
                case 4 -> {
                    note("delayNextRequest " + participant);
                    participant.link.delayNextRequest();
                }
                case 5 -> {
                    if (durable || loses) {
                        note("kill");
                        server.kill();
                        time.sleep(pause(random, 1000));
                        note("start");
                        server.start();
                    }
                }
                case 6 -> {
                    note("pause");
                    server.pause();
                    time.sleep(pause(random, 3000));
                    note("resume");
                    server.resume();
                }
                case 7 -> {
                    if (revokes) {
                        note("revoke " + name);
                        server.revoke("holdfast", name);
                    }
                }
                case 8 -> {
                    if (loses && random.nextInt(3) == 0) {
                        note("wipe");
                        server.wipe();
                    }
                }
                case 9, 10 -> {
                    Worker worker = participant.workers.get(random.nextInt(participant.workers.size()));
                    if (!worker.ended.isDone()) {
                        note("interrupt " + worker.name);
                        worker.interruptedAt = time.nanoTime();
                        time.interrupt(worker.thread);
                    }
                }
                case 11 -> {
                    if (random.nextInt(4) == 0) {
                        close(participant);
                    }
                }
                default -> {
                    note("mend " + participant);
                    participant.link.mend();
                }
            }
        }

        void close(Participant participant) {
            long from = time.nanoTime();
            if (participant.closedAt < 0) {
                participant.closedAt = from;
            }
            note("close " + participant);
            participant.client.close();
            note("closed " + participant);
            atMost(from, CLOSE + SLACK, "close of " + participant);
            for (Resource resource : resources) {
                for (Held held : resource.held) {
                    if (held.participant == participant && held.lease.isHeld()) {
                        violation("held after close: " + held.lease);
                    }
                }
            }
        }

        void heal() {
            note("heal");
            server.start();
            server.resume();
            participants.forEach(p -> p.link.mend());
        }

        /** Checks that, once all leases have had time to expire, all locks are free and nothing is stored. */
        void end() throws Exception {
            time.sleep(Duration.ofNanos(LONGEST_LEASE + OPERATION + SLACK));
            for (Participant participant : participants) {
                if (participant.closedAt < 0) {
                    assertThat(field(participant.client, "engine", "table", "entries"))
                            .isEqualTo(Map.of());
                    assertThat(field(participant.client, "engine", "table", "readers", "byName"))
                            .isEqualTo(Map.of());
                    assertThat(field(
                                    participant.client,
                                    "engine",
                                    "connector",
                                    "connection",
                                    "shutdown",
                                    "releaser",
                                    "renewer",
                                    "schedule",
                                    "size"))
                            .isEqualTo(0);
                }
            }
            if (participants.stream().anyMatch(participant -> participant.closedAt >= 0)) {
                // A closed client cannot remove a queue entry that it could not reach. The entry lasts for one
                // lease, and a grant at its end lasts for another (rule W13).
                time.sleep(Duration.ofNanos(LONGEST_LEASE));
            }
            if (server.size() != 0) {
                violation("stored in the end: " + server.size());
            }
            Participant last = new Participant(9);
            for (Resource resource : resources) {
                Optional<Lease> lease = last.client.tryAcquire(LockRequest.of(resource.name));
                if (lease.isEmpty()) {
                    violation(resource.name + " is not free in the end");
                }
                lease.ifPresent(Lease::close);
            }
            close(last);
            participants.forEach(this::close);
            for (Participant participant : participants) {
                participant.workers.forEach(Worker::checkListeners);
            }
        }

        /** Follows a path of private fields. */
        private static Object field(Object root, String... path) throws ReflectiveOperationException {
            Object value = root;
            for (String name : path) {
                var field = value.getClass().getDeclaredField(name);
                field.setAccessible(true);
                value = field.get(value);
            }
            return value;
        }

        void atMost(long from, long nanos, String what) {
            long took = time.nanoTime() - from;
            if (took > nanos) {
                violation("%s took %,d ns instead of %,d".formatted(what, took, nanos));
            }
        }

        /** The actual and expected number of loss notifications for a lease; -1 expects at most one. */
        static final class Notifications {
            final String lease;
            final AtomicInteger times = new AtomicInteger();
            volatile int expected;

            Notifications(String lease) {
                this.lease = lease;
            }
        }

        final class Worker {
            final Participant participant;
            final Random random;
            final String name;
            final CompletableFuture<Void> ended = new CompletableFuture<>();
            final List<Notifications> notifications = new ArrayList<>();
            final int ops;
            volatile Thread thread = Thread.currentThread();
            volatile String call = "nothing";
            volatile long interruptedAt = -1;

            Worker(Participant participant, Random random, String name) {
                this.participant = participant;
                this.random = random;
                this.name = name;
                ops = 3 + random.nextInt(10);
            }

            void start() {
                thread = time.start(() -> {
                    Thread.currentThread().setName(name);
                    try {
                        for (int i = 0; i < ops; i++) {
                            rest(300);
                            op();
                        }
                    } catch (Throwable e) {
                        violation(name + " ended with " + e, e);
                    } finally {
                        ended.complete(null);
                    }
                });
            }

            private void rest(int millis) {
                try {
                    time.sleep(pause(random, millis));
                } catch (InterruptedException e) {
                    interruptedAt = -1;
                }
            }

            private void op() {
                Resource resource = resources.get(random.nextInt(names));
                LockRequest request = LockRequest.of(resource.name);
                Duration lease = Duration.ofNanos(ms(100) + random.nextLong(LONGEST_LEASE - ms(100)));
                boolean fixed = random.nextInt(4) == 0;
                request = fixed ? request.fixedLease(lease) : request.lease(lease);
                if (random.nextInt(5) == 0) {
                    request = request.maxHold(pause(random, 3000));
                }
                if (random.nextInt(4) < readsInFour) {
                    request = request.shared();
                }
                boolean reentrant = random.nextInt(4) == 0;
                if (reentrant) {
                    request = random.nextBoolean() ? request.reentrant() : request.owner("o" + random.nextInt(2));
                }
                long wait = switch (random.nextInt(6)) {
                    case 0 -> 0;
                    case 1 -> random.nextLong(ms(5)) + 1;
                    case 2 -> Long.MAX_VALUE;
                    default -> random.nextLong(ms(5000)) + 1;
                };
                Lease got = acquire(resource, request, wait);
                if (got == null) {
                    return;
                }
                Notifications mine = listen(got);
                int read = read(resource, got);
                rest(random.nextInt(3) == 0 ? 4000 : 200);
                if (reentrant) {
                    Lease reentered = acquire(resource, request, 0);
                    if (reentered != null) {
                        Notifications inner = listen(reentered);
                        rest(100);
                        if (random.nextBoolean()) {
                            release(reentered, inner);
                            inner = null;
                        }
                        write(resource, got, read);
                        release(got, mine);
                        if (inner != null) {
                            rest(100);
                            release(reentered, inner);
                        }
                        return;
                    }
                }
                write(resource, got, read);
                if (fixed && random.nextInt(3) == 0) {
                    // The lease is left to expire.
                    mine.expected = -1;
                    resource.held.removeIf(h -> h.lease == got && !h.lease.isHeld());
                    return;
                }
                release(got, mine);
            }

            private int read(Resource resource, Lease lease) {
                if (lease.isShared()) {
                    return -1;
                }
                int[] read = {-1};
                try {
                    resource.fence.admit(lease, () -> read[0] = resource.counter);
                } catch (StaleTokenException e) {
                    // A newer holder was here already.
                }
                return read[0];
            }

            private void write(Resource resource, Lease lease, int read) {
                if (read < 0) {
                    return;
                }
                try {
                    resource.fence.admit(lease, () -> {
                        // Reentrant leases of one acquisition share a token and write in turns.
                        if (resource.counter != read && !shared.contains(lease.id())) {
                            violation(
                                    "lost update of " + resource.name + ": read " + read + ", now " + resource.counter);
                        }
                        resource.counter = read + 1;
                    });
                } catch (StaleTokenException e) {
                    // A newer holder was here meanwhile.
                }
            }

            private @Nullable Lease acquire(Resource resource, LockRequest request, long wait) {
                long from = time.nanoTime();
                call = (wait == Long.MAX_VALUE ? "acquire forever" : "acquire within " + wait) + " " + resource.name;
                note(call);
                LockRequest limited =
                        wait == Long.MAX_VALUE ? request.waitForever() : request.waitUpTo(Duration.ofNanos(wait));
                long most = wait < Duration.ofMillis(200).toNanos() ? Math.max(OPERATION, wait) : wait;
                @Nullable Lease lease = null;
                try {
                    lease = participant.client.tryAcquire(limited).orElse(null);
                    if (lease == null && time.nanoTime() - from < wait) {
                        violation(name + " busy " + (from + wait - time.nanoTime()) + " ns too early: " + call);
                    }
                } catch (InterruptedException e) {
                    if (interruptedAt < 0) {
                        violation(name + " was not interrupted but threw InterruptedException", e);
                    } else if (time.nanoTime() - interruptedAt > SLACK && interruptedAt > from) {
                        violation(name + " noticed its interrupt late: " + call);
                    }
                    interruptedAt = -1;
                    return null;
                } catch (LockUnavailableException e) {
                    note("unavailable: " + e.getMessage());
                    if (time.nanoTime() - from < wait) {
                        violation(name + " unavailable too early: " + call, e);
                    }
                    if (!faults) {
                        violation(name + " unavailable without a fault: " + call, e);
                    }
                } catch (LockRefusedException e) {
                    if (!loses) {
                        violation(name + " refused: " + e.getMessage(), e);
                    }
                } catch (IllegalStateException e) {
                    if (String.valueOf(e.getMessage()).contains("cannot be upgraded")) {
                        note("refused an upgrade");
                    } else if (participant.closedAt < 0) {
                        violation(name + " closed too early", e);
                    } else {
                        // Allows for a request in flight and for the release of its grant.
                        atMost(
                                Math.max(participant.closedAt, from),
                                2 * OPERATION + SLACK,
                                "ending of " + name + " by close");
                    }
                    return null;
                } finally {
                    call = "nothing";
                }
                if (wait != Long.MAX_VALUE) {
                    atMost(from, most + SLACK, name + " " + (lease == null ? "refused" : "granted") + " in " + wait);
                }
                note(lease == null ? "nothing" : "got " + lease + " " + lease.id());
                if (lease != null) {
                    granted(resource, lease);
                }
                return lease;
            }

            private void granted(Resource resource, Lease lease) {
                synchronized (resource) {
                    if (!lease.isHeld()) {
                        return;
                    }
                    boolean reentered = false;
                    for (Held other : resource.held) {
                        if (other.lease.id().equals(lease.id())) {
                            reentered = true;
                            shared.add(lease.id());
                        } else if (other.lease.isHeld()
                                && !(other.lease.isShared() && lease.isShared())
                                && (other.participant == participant || !(loses || revokes))
                                && lease.isHeld()) {
                            violation("overlap: " + lease + " " + lease.id() + " by " + name + " with " + other.lease
                                    + " " + other.lease.id() + " of " + other.participant);
                        }
                    }
                    long before = resource.highest.getAndAccumulate(lease.token(), Math::max);
                    if (lease.isShared()) {
                        before = resource.highestOfWriters.get();
                    } else {
                        resource.highestOfWriters.accumulateAndGet(lease.token(), Math::max);
                    }
                    if (!reentered && !(loses || revokes) && before >= lease.token() && lease.isHeld()) {
                        violation("token " + lease.token() + " after " + before);
                    }
                    resource.held.removeIf(h -> !h.lease.isHeld());
                    resource.held.add(new Held(participant, lease));
                }
            }

            private Notifications listen(Lease lease) {
                Notifications mine = new Notifications(name + " " + lease);
                notifications.add(mine);
                lease.onLost(why -> {
                    note("notified " + mine.lease + " " + why);
                    mine.times.incrementAndGet();
                });
                return mine;
            }

            private void release(Lease lease, Notifications mine) {
                long from = time.nanoTime();
                LeaseState state = lease.state();
                call = "release " + lease;
                ReleaseOutcome outcome = lease.release();
                note("released " + lease + ": " + outcome);
                call = "nothing";
                atMost(from, 2 * OPERATION, "release by " + name);
                if (lease.isHeld()) {
                    violation("held after release: " + lease);
                }
                if (state == LeaseState.LOST) {
                    mine.expected = 1;
                } else if (outcome == ReleaseOutcome.NOT_HELD) {
                    // Lost a moment ago, or found gone by the server, or closed.
                    mine.expected = -1;
                }
                if (Thread.interrupted()) {
                    interruptedAt = -1;
                }
            }

            void checkListeners() {
                for (Notifications each : notifications) {
                    int times = each.times.get();
                    if (each.expected < 0 ? times > 1 : times != each.expected) {
                        violation("notified " + times + " times instead of " + each.expected + ": " + each.lease);
                    }
                }
            }
        }

        final Set<String> shared = ConcurrentHashMap.newKeySet();
    }
}
