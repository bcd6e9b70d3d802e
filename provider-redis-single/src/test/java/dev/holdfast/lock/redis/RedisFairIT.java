package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.Clients.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.QueueNext;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.params.SetParams;

/** Tests that {@code fair=true} keeps the order of arrival when holders, waiters and connections fail. */
class RedisFairIT {
    private static final LockRequest X = LockRequest.of("x").waitUpTo(Duration.ofSeconds(20));
    private static final LockRequest NO_WAIT = X.waitUpTo(Duration.ZERO);
    private static final String LOCK = "holdfast:lock:x";
    private static final String QUEUE = "holdfast:queue:fair:lock:x";

    private final TestServer server = TestServer.shared();
    private final Jedis admin = server.admin();
    private final Clients clients = new Clients();
    private final List<LockBackend> backends = new ArrayList<>();
    private final List<String> served = new CopyOnWriteArrayList<>();
    private final List<CompletableFuture<?>> waiters = new ArrayList<>();

    @AfterEach
    void close() {
        clients.close();
        backends.forEach(LockBackend::close);
        admin.aclDelUser("limited");
        admin.close();
    }

    private LockClient fair() {
        return clients.open(server.uri() + "?fair=true");
    }

    private LockClient fairWithout(String command) {
        admin.aclSetUser("limited", "reset", "on", ">secret", "~*", "&*", "+@all", "-" + command);
        return clients.open("redis://limited:secret@127.0.0.1:" + server.port() + "?fair=true");
    }

    private LockBackend backend() throws BackendException {
        LockBackend backend = new RedisLockProvider().open(server.options("?fair=true"), Wait.TIME);
        backends.add(backend);
        return backend;
    }

    /** Queues a waiter that sends no further request unless the test makes it. */
    private AcquireResult.Place idleWaiter(Duration lease) throws Exception {
        return ((AcquireResult.Queued) backend().acquire(TestAttempt.of("x", lease), Wait.inMillis(2000))).place();
    }

    private long entries() {
        String queue = admin.get(QUEUE);
        return queue == null ? 0 : queue.chars().filter(c -> c == ',').count();
    }

    private void startWaiter(String label, LockClient client) throws Exception {
        long before = entries();
        waiters.add(Background.start(() -> {
            try (Lease lease = client.acquire(X)) {
                return served.add(label);
            }
        }));
        Wait.until(label + " is queued", () -> entries() > before);
    }

    private void assertServed(String... labels) throws Exception {
        for (CompletableFuture<?> waiter : waiters) {
            soon(waiter);
        }
        assertThat(served).containsExactly(labels);
        assertThat(admin.keys("*")).containsExactly("holdfast:token");
    }

    @Test
    void theOrderOutlastsAnExpiredLease() throws Exception {
        LockClient late = fair();
        admin.set(LOCK, TestAttempt.of("x").id() + ":1");
        for (String label : List.of("a", "b", "c")) {
            startWaiter(label, fair());
        }
        assertThat(late.inspect("x").orElseThrow().waiters().orElseThrow()).hasSize(3);
        admin.pexpire(LOCK, 0);
        late.run(X, lease -> served.add("late"));
        assertServed("a", "b", "c", "late");
    }

    @Test
    void aWaiterWithoutASubscriptionKeepsItsPosition() throws Exception {
        Lease held = fair().acquire(X);
        startWaiter("polling", fairWithout("subscribe"));
        startWaiter("subscribed", fair());
        Wait.until("the second waiter has subscribed", () -> server.channels() == 1);
        held.close();
        assertServed("polling", "subscribed");
    }

    @Test
    void aUserWithoutSetrangeKeepsItsEntryAlive() throws Exception {
        Lease held = fair().acquire(X);
        startWaiter("limited", fairWithout("setrange"));
        String queue = admin.get(QUEUE);
        Wait.until("the entry is extended", () -> !admin.get(QUEUE).equals(queue));
        assertThat(admin.get(QUEUE)).hasSameSizeAs(queue);
        held.close();
        assertServed("limited");
    }

    @Test
    void aCallerWithoutAWaitDoesNotOvertake() throws Exception {
        LockClient client = fair();
        Lease held = client.acquire(X);
        AcquireResult.Place waiter = idleWaiter(Duration.ofSeconds(30));
        held.close();
        assertThat(admin.exists(LOCK)).isFalse();
        assertThat(client.tryAcquire(NO_WAIT)).isEmpty();
        assertThat(entries()).isEqualTo(1);
        waiter.leave(Wait.inMillis(2000));
        assertThat(client.tryAcquire(NO_WAIT)).isPresent();
    }

    @Test
    void deadWaitersDelayTheQueueByOneTimeoutTogetherAndLearnOfTheirLoss() throws Exception {
        LockClient next = fair();
        Lease held = fair().acquire(X);
        List<LockBackend> dead = List.of(backend(), backend(), backend());
        List<AcquireResult> entries = new ArrayList<>();
        long from = Wait.TIME.nanoTime();
        for (LockBackend backend : dead) {
            entries.add(backend.acquire(TestAttempt.of("x", Duration.ofSeconds(1)), Wait.inMillis(2000)));
        }
        held.close();
        Lease granted = next.acquire(X);
        assertThat(Wait.since(from)).isBetween(Duration.ofMillis(990), TimeLimits.since(from, Duration.ofMillis(2500)));

        try (LoggedWarnings warnings = new LoggedWarnings()) {
            AcquireResult.Place resumed = ((AcquireResult.Queued) entries.get(0)).place();
            var result = Background.start(() -> resumed.await(Wait.inMillis(20_000)));
            Wait.until("the waiter has rejoined", () -> entries() == 1);
            assertThat(warnings.lines()).anyMatch(line -> line.contains("lost its position in the fair queue"));
            granted.close();
            assertThat(soon(result)).isInstanceOf(AcquireResult.Granted.class);
        }
    }

    @Test
    void aWaiterThatGivesUpPassesItsReservationOn() throws Exception {
        Lease held = fair().acquire(X);
        AcquireResult.Place first = idleWaiter(Duration.ofSeconds(30));
        startWaiter("second", fair());
        startWaiter("third", fair());
        admin.set(
                LOCK,
                admin.get(LOCK).replaceFirst("[^,]+", ""),
                SetParams.setParams().px(60_000));
        assertThat(held.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
        first.leave(Wait.inMillis(2000));
        assertThat(admin.pttl(LOCK)).isLessThanOrEqualTo(30_000);
        assertServed("second", "third");
    }

    @Test
    void theCallerThatInheritsAnEntryRepeatsAnInterruptedRequest() throws Exception {
        try (TestLink link = new TestLink(server.port())) {
            LockBackend backend =
                    new RedisLockProvider().open(LockOptions.parse(link.uri() + "?fair=true&pool-size=1"), Wait.TIME);
            backends.add(backend);
            admin.set(
                    LOCK, TestAttempt.of("x").id() + ":1", SetParams.setParams().px(60_000));
            TestAttempt attempt = TestAttempt.of("x");
            AcquireResult.Place place = ((AcquireResult.Queued) backend.acquire(attempt, Wait.inMillis(2000))).place();
            // This wait subscribes, after which polls are a second apart.
            place.await(Wait.inMillis(200));
            link.holdResponses();
            admin.del(LOCK);
            CompletableFuture<Throwable> thrown = new CompletableFuture<>();
            Thread caller = new Thread(() -> thrown.complete(catchThrowable(() -> place.await(Wait.inMillis(20_000)))));
            caller.start();
            Wait.until("the request is granted", () -> admin.exists(LOCK));
            caller.interrupt();
            assertThat(soon(thrown)).isInstanceOf(InterruptedException.class);
            link.mend();
            assertThat(place.await(Wait.inMillis(20_000))).isInstanceOf(AcquireResult.Granted.class);
        }
    }

    @Test
    void aFullQueueRefusesFurtherWaiters() throws Exception {
        long expiry = (Long.parseLong(admin.time().get(0)) + 60) * 1000;
        admin.set(
                QUEUE,
                IntStream.range(0, 999)
                        .mapToObj(i -> ",owner." + i + ";client" + i + ";" + expiry)
                        .collect(Collectors.joining()));
        idleWaiter(Duration.ofSeconds(30));
        LockClient client = fair();
        assertThatThrownBy(() -> client.acquire(X))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("full (1000 clients)");
        assertThat(client.tryAcquire(NO_WAIT)).isEmpty();
        assertThat(entries()).isEqualTo(1000);
    }

    @Test
    void releasingAndQueueingIsIdempotentAndNeedsTheHold() throws Exception {
        LockBackend backend = backend();
        Hold held = ((AcquireResult.Granted) backend.acquire(TestAttempt.of("x"), Wait.inMillis(2000))).hold();
        AcquireResult.Place other = idleWaiter(Duration.ofSeconds(30));
        TestAttempt next = TestAttempt.of("x");
        QueueNext queueing = (QueueNext) backend;
        for (int i = 0; i < 2; i++) {
            assertThat(queueing.releaseAndQueue(held, next, Wait.inMillis(2000)))
                    .isInstanceOf(AcquireResult.Queued.class);
        }
        assertThatThrownBy(() -> queueing.releaseAndQueue(held, TestAttempt.of("x"), Wait.inMillis(2000)))
                .isInstanceOfSatisfying(
                        BackendException.class, e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.UNAVAILABLE));
        assertThat(entries()).isEqualTo(2);
        assertThat(other.await(Wait.inMillis(20_000))).isInstanceOf(AcquireResult.Granted.class);
    }

    @Test
    void fairAndUnfairClientsExcludeEachOtherAndAllProceed() throws Exception {
        AtomicBoolean inside = new AtomicBoolean();
        AtomicLong lastToken = new AtomicLong();
        for (LockClient client : List.of(fair(), fair(), clients.open(server.uri()), clients.open(server.uri()))) {
            for (int thread = 0; thread < 2; thread++) {
                waiters.add(Background.start(() -> {
                    for (int i = 0; i < 30; i++) {
                        try (Lease lease = client.acquire(X)) {
                            assertThat(inside.getAndSet(true)).isFalse();
                            assertThat(lastToken.getAndSet(lease.token())).isLessThan(lease.token());
                            Wait.pass(Duration.ofMillis(1));
                            inside.set(false);
                        }
                    }
                    return null;
                }));
            }
        }
        assertServed();
    }

    @Test
    void aUserWhoMayNotReadTheClockIsRejected() {
        assertThatThrownBy(() -> fairWithout("time"))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("fair=true")
                .hasMessageContaining("allow TIME");
    }
}
