package dev.holdfast.lock.mongodb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mongodb.ConnectionString;
import com.mongodb.MongoClientSettings;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.event.CommandListener;
import com.mongodb.event.CommandStartedEvent;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.bson.Document;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests which documents a sweep deletes, on the application's client. */
class MongoSweepIT {
    private static final int IDLE = 2 * LockCollection.BATCH_SIZE + 1;
    private static final LockOptions OPTIONS = LockOptions.parse("mongodb://?operation-timeout=20s");
    private static final Duration HOUR = Duration.ofHours(1);

    @AutoClose
    private static TestServers servers;

    private final String name = UUID.randomUUID().toString();
    private final SkippingTime time = new SkippingTime();
    private final List<BsonDocument> commands = new CopyOnWriteArrayList<>();
    private volatile Runnable beforeDelete = () -> {};

    @AutoClose
    private MongoClient application;

    @AutoClose
    private LockBackend sweeping;

    @AutoClose
    private LockClient other;

    private MongoCollection<Document> documents;

    /** Real time that can skip ahead, and counts its running tasks. Timers do not follow a skip. */
    private static final class SkippingTime implements TimeSource {
        final AtomicLong skipped = new AtomicLong();
        final AtomicInteger running = new AtomicInteger();

        @Override
        public long nanoTime() {
            return Wait.TIME.nanoTime() + skipped.get();
        }

        @Override
        public Timer schedule(Runnable task, long atNanos) {
            return Wait.TIME.schedule(task, atNanos - skipped.get());
        }

        @Override
        public void execute(Runnable task) {
            running.incrementAndGet();
            Wait.TIME.execute(() -> {
                try {
                    task.run();
                } finally {
                    running.decrementAndGet();
                }
            });
        }

        @Override
        public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
            return Wait.TIME.await(signal, deadlineNanos - skipped.get());
        }
    }

    @BeforeAll
    static void start() throws Exception {
        servers = TestServers.replicaSet(Duration.ofSeconds(10), node -> node, "");
    }

    @BeforeEach
    void connect() throws Exception {
        documents = servers.database(name).getCollection(LockCollection.NAME);
        addIdleLocks();
        application = MongoClients.create(MongoClientSettings.builder()
                .applyConnectionString(new ConnectionString(servers.uri(name) + "&w=0&readPreference=secondary"))
                .applicationName(name)
                .addCommandListener(new CommandListener() {
                    @Override
                    public void commandStarted(CommandStartedEvent event) {
                        commands.add(event.getCommand().clone());
                        if (event.getCommandName().equals("delete")) {
                            beforeDelete.run();
                        }
                    }
                })
                .build());
        sweeping = MongoLockProvider.on(application, name).open(OPTIONS, time);
        other = LockClient.open(MongoLockProvider.on(application, name), OPTIONS);
    }

    private void addIdleLocks() {
        documents.insertMany(IntStream.range(0, IDLE)
                .mapToObj(i -> new Document("_id", "holdfast:idle" + i).append("token", 20L))
                .toList());
    }

    private long idleLocks() {
        return documents.countDocuments(Document.parse("{_id: /^holdfast:idle/}"));
    }

    private void acquireAfter(Duration pause) throws Exception {
        time.skipped.addAndGet(pause.toNanos());
        sweeping.acquire(
                TestAttempt.of("trigger", HOUR),
                time.nanoTime() + Duration.ofSeconds(20).toNanos());
    }

    private void sweepAfter(Duration pause) throws Exception {
        acquireAfter(pause);
        Wait.until("the sweep has ended", () -> time.running.get() == 0);
    }

    private void sweep() throws Exception {
        sweepAfter(Sweeper.INTERVAL);
    }

    private long tokenOf(String lock) throws Exception {
        return other.call(LockRequest.of(lock), Lease::token);
    }

    @Test
    void freeLocksAreDeletedAndTheirTokensKeepRising() throws Exception {
        documents.insertMany(List.of(
                Document.parse("{_id: 'holdfast:crashed', token: 30, owner: 'a', expiresAt: {$date: 1}, renewals: 0}"),
                Document.parse("{_id: 'holdfast2:neighbour', token: 1}")));
        Lease held = other.acquire(LockRequest.of("held").fixedLease(HOUR));
        other.acquire(LockRequest.of("mark").holdAtLeast(HOUR)).close();
        sweep();
        tokenOf("recent");
        sweep();
        assertThat(documents.distinct("_id", String.class))
                .containsExactlyInAnyOrder(
                        "holdfast",
                        "holdfast:trigger",
                        "holdfast:" + held.name(),
                        "holdfast:mark",
                        "holdfast:recent",
                        "holdfast2:neighbour");
        assertThat(tokenOf("idle0")).isGreaterThan(20);
        assertThat(tokenOf("crashed")).isGreaterThan(30);
    }

    @Test
    void documentsOutlastEveryRequestThatCanHaveMissedTheFloor() throws Exception {
        sweep();
        sweepAfter(Duration.ofMinutes(5));
        assertThat(idleLocks()).isEqualTo(IDLE);
        assertThat(commands)
                .filteredOn(command -> command.containsKey("findAndModify"))
                .isNotEmpty()
                .allMatch(command -> command.containsKey("maxTimeMS"));
        assertThatThrownBy(() -> LockClient.open(
                        MongoLockProvider.on(application, name),
                        LockOptions.parse("mongodb://?operation-timeout=301s")))
                .hasMessageContaining("operation-timeout");
    }

    @Test
    void aLockThatIsTakenDuringASweepStays() throws Exception {
        sweep();
        LockRequest idle = LockRequest.of("idle0").holdAtLeast(HOUR);
        beforeDelete = () -> {
            beforeDelete = () -> {};
            other.acquireAsync(idle).join().close();
        };
        sweep();
        assertThat(idleLocks()).isEqualTo(1);
        assertThat(other.inspect("idle0").orElseThrow().holder()).isPresent();
    }

    @Test
    void aFloorThatARestoreHasRemovedDeletesNothing() throws Exception {
        sweep();
        documents.drop();
        addIdleLocks();
        sweep();
        assertThat(idleLocks()).isEqualTo(IDLE);
        sweep();
        assertThat(idleLocks()).isZero();
    }

    @Test
    void refusedSweepsWarnOnceAndAreRepeated() throws Exception {
        sweep();
        servers.run(servers.primary(), """
                {configureFailPoint: 'failCommand', mode: {times: 3},
                  data: {failCommands: ['delete'], appName: '%s', errorCode: 13}}""".formatted(name));
        try (LoggedWarnings warnings = new LoggedWarnings(Sweeper.class)) {
            for (int i = 0; i < 3; i++) {
                sweep();
            }
            assertThat(warnings.messages()).singleElement().asString().contains("readWrite");
        }
        assertThat(tokenOf("idle0")).isEqualTo(21);
        sweep();
        assertThat(idleLocks()).isEqualTo(1);
    }

    @Test
    void closingEndsASweepWithoutWaitingForIt() throws Exception {
        sweep();
        CompletableFuture<Boolean> deleting = new CompletableFuture<>();
        CompletableFuture<Boolean> closed = new CompletableFuture<>();
        beforeDelete = () -> {
            deleting.complete(true);
            closed.join();
        };
        acquireAfter(Sweeper.INTERVAL);
        Wait.until("the sweep deletes", deleting::isDone);
        sweeping.close();
        closed.complete(true);
        Wait.until("the sweep has ended", () -> time.running.get() == 0);
        assertThat(idleLocks()).isEqualTo(IDLE - LockCollection.BATCH_SIZE);
    }
}
