package dev.holdfast.lock.mongodb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mongodb.ConnectionString;
import com.mongodb.MongoClientSettings;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoDatabase;
import com.mongodb.event.CommandListener;
import com.mongodb.event.CommandStartedEvent;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TokenCounter;
import dev.holdfast.lock.spi.support.ProbeCache;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.bson.BsonDocument;
import org.bson.Document;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.testcontainers.images.builder.Transferable;

/** Tests that each write waits for the durability that its server offers. */
class MongoDurabilityIT {
    private static final String MAJORITY = "{\"w\": \"majority\", \"j\": true}";
    private static final String JOURNALED = "{\"w\": 1, \"j\": true}";
    private static final String STANDALONE = "storage: {dbPath: /data/db}";
    private static final String MEMBER = "replication: {replSetName: rs, oplogSizeMB: 32}";
    private static final Duration LONG = Duration.ofMinutes(10);

    private final List<String> concerns = new CopyOnWriteArrayList<>();

    @AutoClose
    private TestServers server;

    @AutoClose
    private MongoClient application;

    private Node node;
    private String uri;

    @BeforeEach
    void start() throws Exception {
        server = TestServers.standalone(each -> {
            each.container().withCopyToContainer(Transferable.of(STANDALONE), "/mongod.conf");
            return TestServers.withArguments("--config /mongod.conf").apply(each);
        });
        node = server.primary();
        uri = "mongodb://" + LockOptions.show(node.published()) + "/shop";
        application = MongoClients.create(MongoClientSettings.builder()
                .applyConnectionString(new ConnectionString(uri + "?w=majority"))
                .addCommandListener(new CommandListener() {
                    @Override
                    public void commandStarted(CommandStartedEvent event) {
                        if (event.getCommandName().equals("findAndModify")) {
                            concerns.add(((BsonDocument) event.getCommand().get("writeConcern")).toJson());
                        }
                    }
                })
                .build());
    }

    @Test
    void aStandaloneServerConfirmsNothingBeforeItHasSyncedItsJournal() throws Exception {
        assertWaitsForTheJournal(new MongoLockProvider(), uri + "?");
        assertWaitsForTheJournal(MongoLockProvider.on(application, "other"), "mongodb://?");
    }

    private void assertWaitsForTheJournal(MongoLockProvider provider, String address) throws Exception {
        LockBackend backend = provider.open(LockOptions.parse(address + "operation-timeout=20s"), Wait.TIME);
        try {
            Hold hold =
                    ((AcquireResult.Granted) backend.acquire(TestAttempt.of("a", LONG), Wait.inMillis(20_000))).hold();
            int entered = pauseJournal("alwaysOn");
            server.run(
                    node,
                    "{waitForFailPoint: 'pauseJournalFlusherBeforeFlush', timesEntered: %d}".formatted(entered + 1));
            assertThatThrownBy(() -> backend.acquire(TestAttempt.of("b", LONG), Wait.inMillis(300)))
                    .isInstanceOf(BackendException.class);
            assertThatThrownBy(() -> hold.renew(LONG, Wait.inMillis(300))).isInstanceOf(BackendException.class);
            assertThatThrownBy(() -> ((TokenCounter) backend).raiseTokensAbove(100, Wait.inMillis(300)))
                    .isInstanceOf(BackendException.class);
        } finally {
            pauseJournal("off");
            backend.close();
        }
    }

    private int pauseJournal(String mode) {
        return server.run(node, "{configureFailPoint: 'pauseJournalFlusherBeforeFlush', mode: '%s'}".formatted(mode))
                .get("count", Number.class)
                .intValue();
    }

    @Tag("full")
    @Test
    void aWriteIsRepeatedIfTheServerWasConvertedSinceTheProbe() throws Exception {
        MongoDatabase database = application.getDatabase("shop");
        LockCollection locks = withoutPeriodicProbes(application, database);
        LockCollection beforeSigningKeys = withoutPeriodicProbes(application, database);
        try (LockClient running = LockProviders.open(uri + "?operation-timeout=20s");
                Lease lease = running.acquire(LockRequest.of("held").fixedLease(LONG))) {
            assertGrantedWith(locks, database, "a", JOURNALED);

            restartAs(MEMBER);
            server.run(node, "{replSetInitiate: {_id: 'rs', members: [{_id: 0, host: 'localhost:27017'}]}}");
            awaitWritable();
            assertGrantedWith(locks, database, "b", JOURNALED, MAJORITY);
            assertGrantedWith(locks, database, "c", MAJORITY);
            assertGrantedWith(beforeSigningKeys, withoutOperationTimes(database), "d", JOURNALED, MAJORITY);
            assertKeepsLocking(running, "replica set");

            restartAs(STANDALONE);
            awaitWritable();
            assertGrantedWith(locks, database, "e", MAJORITY, JOURNALED);
            assertGrantedWith(locks, database, "f", JOURNALED);
            assertKeepsLocking(running, "standalone");
            assertThat(locks.acquire(database, lease.name(), "rival", LONG)).isEmpty();
        }
    }

    /** Returns locks whose probe is repeated only if a response contradicts it. */
    static LockCollection withoutPeriodicProbes(MongoClient client, MongoDatabase database) {
        MongoProbe probe = MongoProbe.read(database, client.getClusterDescription());
        return new LockCollection(
                "holdfast",
                new DurableWrites(client, new ProbeCache<>(Wait.TIME, probe, MongoGuarantees::evaluate, () -> {})));
    }

    private static MongoDatabase withoutOperationTimes(MongoDatabase database) {
        return (MongoDatabase) Proxy.newProxyInstance(
                MongoDatabase.class.getClassLoader(), new Class<?>[] {MongoDatabase.class}, (proxy, method, args) -> {
                    Object result = method.invoke(database, args);
                    if (result instanceof Document response) {
                        response.remove("operationTime");
                    }
                    return result;
                });
    }

    private void assertGrantedWith(LockCollection locks, MongoDatabase database, String name, String... expected) {
        concerns.clear();
        assertThat(locks.acquire(database, name, "owner", LONG)).hasValue(1);
        assertThat(concerns).containsExactly(expected);
    }

    private static void assertKeepsLocking(LockClient client, String observation) throws InterruptedException {
        client.acquire(LockRequest.of("running").waitUpTo(Duration.ofSeconds(20)))
                .close();
        assertThat(client.observations()).anyMatch(text -> text.contains(observation));
    }

    /** Shuts down cleanly, because a former member recovers its latest writes only from its oplog. */
    private void restartAs(String configuration) throws Exception {
        node.container().copyFileToContainer(Transferable.of(configuration), "/mongod.conf");
        node.container()
                .getDockerClient()
                .stopContainerCmd(node.container().getContainerId())
                .withTimeout(60)
                .exec();
        node.restart();
    }

    /** Also replaces the application's broken connection. */
    private void awaitWritable() throws Exception {
        server.primary();
        assertThat(application.getDatabase("shop").listCollectionNames()).contains(LockCollection.NAME);
    }
}
