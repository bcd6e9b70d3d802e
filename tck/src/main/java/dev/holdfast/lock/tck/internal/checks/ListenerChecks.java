package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockEvent;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.EngineCheck;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.report.Failure;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Checks the delivery of events to loss listeners and client listeners. */
public interface ListenerChecks {

    @Test
    @EngineCheck
    @Rule("S1")
    @Title("Each loss listener is called once and may block")
    default void S1_eachLossListenerIsCalledOnceAndMayBlock(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x).fixedLease(ctx.lease().dividedBy(2)));
        AtomicInteger first = new AtomicInteger();
        AtomicInteger second = new AtomicInteger();
        CompletableFuture<Lease> blocked = new CompletableFuture<>();
        held.onLost(loss -> first.incrementAndGet());
        held.onLost(loss -> {
            second.incrementAndGet();
            try {
                ctx.sleep(Duration.ofMillis(50));
                Lease other = a.acquire(ctx.request(ctx.newLockName()));
                a.assertReleases(other);
                blocked.complete(other);
            } catch (Exception | AssertionError e) {
                blocked.completeExceptionally(e);
            }
        });
        ctx.timing()
                .waitUntil(
                        "both listeners are called",
                        held.duration().plus(CheckContext.SLACK),
                        () -> first.get() > 0 && second.get() > 0);
        ctx.timing().waitUntil("a listener that acquires and releases ends", Duration.ofSeconds(5), blocked::isDone);
        blocked.get();
        ctx.sleep(ctx.lease().dividedBy(2));
        a.release(held);
        ctx.sleep(Duration.ofMillis(50));
        assertEquals("how often the first listener was called", 1, first.get());
        assertEquals("how often the second listener was called", 1, second.get());
    }

    @Test
    @EngineCheck
    @Rule("S2")
    @Title("A release calls no loss listener")
    default void S2_releaseCallsNoLossListener(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        List<LeaseLoss> notified = new CopyOnWriteArrayList<>();
        Lease held = a.assertAcquires(ctx.request(ctx.newLockName()));
        held.onLost(notified::add);
        Lease kept = b.assertAcquires(ctx.request(ctx.newLockName()));
        kept.onLost(notified::add);
        ctx.sleep(ctx.lease().dividedBy(2));
        a.assertReleases(held);
        held.onLost(notified::add);
        b.assertReleases(kept);
        b.close();
        ctx.sleep(ctx.lease().plus(CheckContext.SLACK));
        assertTrue(notified.isEmpty(), "a normal release was reported as a loss: %s", notified);
        assertEquals("the state after the release", LeaseState.RELEASED, held.state());
        assertEquals("the state after closing the client", LeaseState.RELEASED, kept.state());
    }

    @Test
    @EngineCheck
    @Rule("S6")
    @Title("Slow or failing loss listeners delay nothing")
    default void S6_slowAndFailingListenersDelayNothing(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        AtomicBoolean end = new AtomicBoolean();
        for (String x : ctx.newLockNames(12)) {
            Lease slow = a.assertAcquires(ctx.request(x).fixedLease(ctx.lease().dividedBy(2)));
            slow.onLost(loss -> {
                try {
                    while (!end.get()) {
                        ctx.sleep(Duration.ofMillis(20));
                    }
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            });
            slow.onLost(loss -> {
                throw new IllegalStateException("a listener that fails");
            });
        }
        try {
            Lease renewed = a.assertAcquires(ctx.request(ctx.newLockName()));
            ctx.sleep(ctx.lease().dividedBy(2));
            Lease other = a.assertAcquires(
                    ctx.request(ctx.newLockName()).fixedLease(ctx.lease().dividedBy(2)));
            AtomicBoolean notified = new AtomicBoolean();
            other.onLost(loss -> notified.set(true));
            ctx.timing()
                    .waitUntil(
                            "a loss is reported while other listeners are slow",
                            other.duration().plus(CheckContext.SLACK),
                            notified::get);
            ctx.sleep(ctx.lease().dividedBy(2));
            assertTrue(
                    renewed.isHeld(),
                    "while listeners were slow, this lease was not renewed: %s",
                    Describe.lease(renewed));
        } finally {
            end.set(true);
        }
    }

    @Test
    @EngineCheck
    @Rule("S7")
    @Title("A loss listener that is added after the loss is called")
    default void S7_listenerAddedAfterTheLossIsCalled(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        Lease held = a.assertAcquires(
                ctx.request(ctx.newLockName()).fixedLease(ctx.lease().dividedBy(2)));
        ctx.timing().waitUntil("a fixed lease has ended", ctx.lease(), () -> !held.isHeld());
        ctx.sleep(CheckContext.SLACK);
        for (int i = 0; i < 2; i++) {
            AtomicInteger notified = new AtomicInteger();
            held.onLost(loss -> notified.incrementAndGet());
            ctx.timing()
                    .waitUntil(
                            "a listener added after the loss is called", CheckContext.SLACK, () -> notified.get() > 0);
            ctx.sleep(Duration.ofMillis(20));
            assertEquals("how often the late listener was called", 1, notified.get());
        }
    }

    @Test
    @EngineCheck
    @Rule("S6")
    @Title("Slow client listeners delay nothing")
    default void S6_slowClientListenersDelayNothing(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp();
        AtomicInteger granted = new AtomicInteger();
        Duration slow = ctx.lease().multipliedBy(2);
        LockListener.Registration registration = a.lockClient().addListener(new LockListener() {
            @Override
            public void acquired(LockEvent event) {
                try {
                    ctx.sleep(slow);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            }

            @Override
            public void released(LockEvent event, ReleaseOutcome outcome) {
                throw new IllegalStateException("a listener that fails");
            }
        });
        LockListener.Registration quick = a.lockClient().addListener(new LockListener() {
            @Override
            public void acquired(LockEvent event) {
                granted.incrementAndGet();
            }
        });
        long from = ctx.now();
        Lease renewed = a.assertAcquires(ctx.request(ctx.newLockName()));
        Lease other = a.assertAcquires(ctx.request(ctx.newLockName()));
        ctx.timing().assertWithin("acquiring while a listener is slow", from, ctx.now(), ctx.lease());
        a.assertReleases(other);
        ctx.timing().waitUntil("another listener is called meanwhile", CheckContext.SLACK, () -> granted.get() == 2);
        ctx.sleep(ctx.lease().multipliedBy(9).dividedBy(8));
        assertTrue(
                renewed.isHeld(), "while a listener was slow, this lease was not renewed: %s", Describe.lease(renewed));
        a.assertReleases(renewed);
        registration.close();
        quick.close();
    }

    @Test
    @EngineCheck
    @Rule("S8")
    @Title("Client listeners get events in order, and the end of each hold once")
    default void S8_listenersGetEventsInOrderAndOneFinalEvent(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient().warmUp().watchReleases();
        TestClient b = ctx.newClient().warmUp();
        EventRecorder notified = new EventRecorder();
        a.lockClient().addListener(notified);
        String released = ctx.newLockName();
        String lost = ctx.newLockName();
        String closed = ctx.newLockName();
        Lease before = b.assertAcquires(ctx.request(released));
        a.assertBusy(ctx.request(released), "B holds it");
        Task<Lease> waiter = ctx.startTask("A waits", () -> a.acquire(ctx.request(released)));
        ctx.timing()
                .waitUntil(
                        "A's listener receives the contended event",
                        CheckContext.RESPONSE_LIMIT,
                        () -> notified.of(released).contains("contended"));
        b.assertReleases(before);
        Lease first = waiter.get(ctx.handoffLimit().plusSeconds(5));
        Lease second = a.assertAcquires(ctx.request(lost).fixedLease(ctx.lease().dividedBy(2)));
        Lease third = a.assertAcquires(ctx.request(closed));
        ctx.timing()
                .waitUntil(
                        "A is notified of a loss",
                        second.duration().plus(CheckContext.SLACK),
                        () -> notified.of(lost).contains("lost"));
        ctx.sleep(ctx.lease().dividedBy(2));
        a.assertReleases(first);
        assertEquals("the release of the lost lease", ReleaseOutcome.NOT_HELD, a.release(second));
        a.close();
        assertEquals("the state of a lease that was held at close", LeaseState.RELEASED, third.state());
        assertEquals(
                "the events of a lock that was awaited, held and released",
                List.of("failed BUSY", "contended", "acquired", "renewed", "released RELEASED"),
                notified.of(released));
        assertEquals("the events of a fixed lease that expired", List.of("acquired", "lost"), notified.of(lost));
        assertEquals(
                "the events of a lock that was held when the client was closed",
                List.of("acquired", "renewed", "released RELEASED"),
                notified.of(closed));
    }

    /** Records the events of each lock in order, and collapses consecutive renewals. */
    final class EventRecorder implements LockListener {
        private final Map<String, List<String>> eventsByLock = new ConcurrentHashMap<>();

        List<String> of(String name) {
            return eventsByLock.computeIfAbsent(name, n -> new CopyOnWriteArrayList<>());
        }

        private void add(LockEvent event, String description) {
            List<String> events = of(event.name());
            if (!description.equals("renewed") || !events.get(events.size() - 1).equals("renewed")) {
                events.add(description);
            }
        }

        @Override
        public void contended(LockEvent event) {
            add(event, "contended");
        }

        @Override
        public void acquired(LockEvent event) {
            add(event, "acquired");
        }

        @Override
        public void failed(LockEvent event, Failure why) {
            add(event, "failed " + why);
        }

        @Override
        public void renewed(LockEvent event) {
            // A fixed lease is also renewed if a session holds the lock.
            if (!of(event.name()).isEmpty()) {
                add(event, "renewed");
            }
        }

        @Override
        public void lost(LockEvent event, LeaseLoss loss) {
            add(event, "lost");
        }

        @Override
        public void released(LockEvent event, ReleaseOutcome outcome) {
            add(event, "released " + outcome);
        }
    }
}
