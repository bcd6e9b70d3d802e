package dev.holdfast.lock.mongodb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mongodb.ConnectionString;
import com.mongodb.MongoClientSettings;
import com.mongodb.ServerApi;
import com.mongodb.ServerApiVersion;
import com.mongodb.WriteConcern;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.IndexOptions;
import com.mongodb.event.CommandListener;
import com.mongodb.event.CommandStartedEvent;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.HolderScenario;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.bson.BsonDocument;
import org.bson.Document;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the stored documents, the requests and the manual's recipes on a replica set with one member. */
class MongoLocksIT {
    private static final Path MANUAL = Path.of("../docs/backends/mongodb.md");

    @AutoClose
    private static TestServers servers;

    private final String name = UUID.randomUUID().toString();
    private final List<BsonDocument> commands = new CopyOnWriteArrayList<>();
    private volatile Runnable beforeUpdate = () -> {};
    private volatile Runnable beforeProbe = () -> {};

    @AutoClose
    private MongoClient application;

    private MongoDatabase database;
    private MongoCollection<Document> documents;

    @BeforeAll
    static void start() throws Exception {
        servers = TestServers.replicaSet(Duration.ofSeconds(10), node -> node, "");
    }

    @BeforeEach
    void connect() throws Exception {
        database = servers.database(name);
        documents = database.getCollection("holdfast_locks");
        application = MongoClients.create(MongoClientSettings.builder()
                .applyConnectionString(new ConnectionString(
                        servers.uri(name) + "&w=0&readPreference=secondary&heartbeatFrequencyMS=500"))
                .applicationName(name)
                .addCommandListener(new CommandListener() {
                    @Override
                    public void commandStarted(CommandStartedEvent event) {
                        if (event.getCommandName().equals("update")) {
                            beforeUpdate.run();
                        } else if (event.getCommandName().equals("buildInfo")) {
                            beforeProbe.run();
                        } else if (!event.getCommandName().matches("hello|list.*")) {
                            commands.add(event.getCommand().clone());
                        }
                    }
                })
                .build());
    }

    private LockClient open() {
        return open("holdfast");
    }

    private LockClient open(String namespace) {
        return LockClient.open(
                MongoLockProvider.on(application, name),
                LockOptions.parse("mongodb://?operation-timeout=20s&namespace=" + namespace));
    }

    private static long tokenOf(LockClient locks, String lock) throws InterruptedException {
        try (Lease lease = locks.acquire(LockRequest.of(lock))) {
            return lease.token();
        }
    }

    @Test
    void theStoredFormatIsFixed() throws Exception {
        try (LockClient locks = open()) {
            locks.raiseTokensAbove(41);
            try (Lease lease = locks.acquire(LockRequest.of("$$NOW").fixedLease(Duration.ofMinutes(5)))) {
                assertThat(documents.find(new Document("_id", "holdfast:$$NOW")).first())
                        .containsOnlyKeys("_id", "token", "owner", "expiresAt", "renewals")
                        .containsEntry("owner", lease.id());
                assertThat(locks.revoke("$$NOW", "$owner")).isFalse();
            }
        }
        assertThat(documents.find())
                .containsExactly(
                        new Document("_id", "holdfast").append("floor", 41L),
                        new Document("_id", "holdfast:$$NOW").append("token", 42L));
    }

    @Test
    void aFreeLockCostsTwoDurableRequestsWhateverTheClientsDefaults() throws Exception {
        try (LockClient locks = open()) {
            assertThat(List.of(tokenOf(locks, "a"), tokenOf(locks, "a"))).containsExactly(1L, 2L);
            assertThat(commands)
                    .hasSize(4)
                    .extracting(command -> command.get("writeConcern"))
                    .containsOnly(BsonDocument.parse("{w: 'majority', j: true}"));
            assertThat(locks.inspect("a").orElseThrow().holder()).isEmpty();
        }
        assertThat(application.listDatabaseNames()).as("the client stays open").contains(name);
    }

    @Test
    void openingOutlastsASlowFirstRequestOfTheApplicationsClient() throws Exception {
        CompletableFuture<Void> opened = new CompletableFuture<>();
        beforeProbe = () -> {
            beforeProbe = () -> {};
            opened.join();
        };
        try (LockClient locks =
                LockClient.open(MongoLockProvider.on(application, name), LockOptions.parse("mongodb://"))) {
            assertThat(locks.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
        } finally {
            opened.complete(null);
        }
    }

    @Test
    void aTimeoutDoesNotBlameAPrimaryThatResponds() {
        application.listDatabaseNames().first();
        assertThat(MongoErrors.explainTimeout(application.getClusterDescription()))
                .contains("majority")
                .doesNotContain("no primary");
    }

    @Test
    void aWriteThatNoMajorityConfirmedIsNoGrant() throws Exception {
        try (LockClient locks = open()) {
            failWrites(1, "writeConcernError: {code: 100, errmsg: 'too few members'}");
            assertThatThrownBy(() -> locks.acquire(LockRequest.of("a").waitUpTo(Duration.ZERO)))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("too few members");
            assertThat(tokenOf(locks, "a")).isEqualTo(2);
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"closeConnection: true", "errorCode: 10107", "writeConcernError: {code: 189, errmsg: 'down'}"})
    void aCallWithoutAWaitSurvivesAClosedConnectionOrAStepDown(String failure) throws Exception {
        try (LockClient locks = open()) {
            failWrites(1, failure);
            assertThat(locks.tryCall(LockRequest.of("a"), Lease::token)).contains(1L);
        }
    }

    @Test
    void aClientThatFollowsThePrimaryIsNotAdvisedToDoSo() throws Exception {
        try (LockClient locks = open()) {
            failWrites(2, "errorCode: 10107");
            assertThatThrownBy(() -> locks.tryAcquire(LockRequest.of("a")))
                    .hasMessageContaining("10107")
                    .hasMessageNotContaining("set replicaSet");
        }
    }

    @Test
    void twoRequestsOfOneOwnerThatBothInsertAreBothGranted() throws Exception {
        LockCollection locks = MongoDurabilityIT.withoutPeriodicProbes(application, database);
        locks.acquire(database, "creates the collection", "owner", Duration.ofMinutes(1));
        Callable<OptionalLong> request = () -> locks.acquire(database, "job", "owner", Duration.ofMinutes(1));
        String failPoint = "{configureFailPoint: 'hangBeforeUpsertPerformsInsert', mode: '%s'}";
        int entered = servers.run(servers.primary(), failPoint.formatted("alwaysOn"))
                .get("count", Number.class)
                .intValue();
        var requests = List.of(Background.start(request), Background.start(request));
        try {
            servers.run(servers.primary(), """
                    {waitForFailPoint: 'hangBeforeUpsertPerformsInsert', timesEntered: %d}""".formatted(entered + 2));
        } finally {
            servers.run(servers.primary(), failPoint.formatted("off"));
        }
        assertThat(requests).allSatisfy(token -> assertThat(token.join()).hasValue(1));
    }

    private void failWrites(int times, String failure) throws Exception {
        servers.run(servers.primary(), """
                {configureFailPoint: 'failCommand', mode: {times: %s},
                  data: {failCommands: ['findAndModify'], appName: '%s', %s}}""".formatted(times, name, failure));
    }

    @Test
    void raisedTokensApplyAtOnceToOpenClientsAndNewNames() throws Exception {
        try (LockClient operator = open();
                LockClient running = open();
                LockClient neighbour = open("holdfast2")) {
            assertThat(tokenOf(running, "old")).isEqualTo(1);
            operator.raiseTokensAbove(100);
            assertThat(tokenOf(running, "old")).isEqualTo(101);
            operator.raiseTokensAbove(1L << 62);
            operator.raiseTokensAbove(5);
            assertThat(tokenOf(running, "new")).isEqualTo((1L << 62) + 1);
            assertThat(tokenOf(neighbour, "new")).isEqualTo(1);
            assertThatThrownBy(() -> operator.raiseTokensAbove((1L << 62) + 1)).hasMessageContaining("at most");
        }
    }

    @Test
    void theManualsFencedUpdateRejectsAFormerHolder() throws Exception {
        String recipe = Files.readString(MANUAL).replaceAll("(?s).*private (void sell.*?)```.*", "$1");
        assertThat(Files.readString(Path.of("src/test/java/dev/holdfast/lock/mongodb/FencedSale.java")))
                .containsIgnoringWhitespaces(recipe);
        MongoCollection<Document> products = database.getCollection("products");
        MongoCollection<Document> paused =
                application.getDatabase(name).getCollection("products").withWriteConcern(WriteConcern.MAJORITY);
        products.insertOne(Document.parse("{_id: 'sku', stock: 10}"));
        FencedSale sale = new FencedSale();
        try (LockClient first = open();
                LockClient second = open();
                Lease former = first.acquire(LockRequest.of("sku"))) {
            second.revoke("sku", former.id());
            try (Lease current = second.acquire(LockRequest.of("sku"))) {
                beforeUpdate = () -> sale.sell(products, "sku", current);
                assertThatThrownBy(() -> sale.sell(paused, "sku", former)).hasMessage("sku has a newer holder");
                assertThatThrownBy(() -> sale.sell(products, "sku", former)).hasMessageContaining("newer holder");
                sale.sell(products, "sku", current);
            }
        }
        assertThat(products.find().first()).containsEntry("stock", 8);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            capped             | capped: true, size: 4096
            collation          | collation: {locale: "en", strength: 1}
            viewOn             | viewOn: "other"
            expireAfterSeconds | clusteredIndex: {key: {_id: 1}, unique: true}, expireAfterSeconds: 1
            """)
    void aCollectionThatCanLoseOrConfuseLocksIsRefused(String option, String definition) {
        database.runCommand(Document.parse("{create: 'holdfast_locks', " + definition + "}"));
        assertThatThrownBy(this::open).isInstanceOf(LockRefusedException.class).hasMessageContaining(option);
    }

    @Test
    void aTtlIndexIsRefusedUntilItIsDropped() throws Exception {
        try (LockClient locks = open()) {
            documents.createIndex(new Document("expiresAt", 1), new IndexOptions().expireAfter(0L, TimeUnit.SECONDS));
            assertThatThrownBy(this::open).hasMessageContaining("TTL index expiresAt_1");
            Wait.until("the probe finds the index", () -> locks.guarantees().safety() == Safety.EFFICIENCY);
            assertThatThrownBy(() -> tokenOf(locks, "a")).isInstanceOf(LockRefusedException.class);
            documents.dropIndexes();
            Wait.until("the probe finds the repair", () -> locks.guarantees().safety() == Safety.CORRECTNESS);
            assertThat(tokenOf(locks, "a")).isEqualTo(1);
        }
    }

    @Test
    void aServerThatIsNotIdentifiedGetsNoClaims() throws Exception {
        try (MongoClient strict = MongoClients.create(MongoClientSettings.builder()
                        .applyConnectionString(new ConnectionString(servers.uri(name)))
                        .serverApi(ServerApi.builder()
                                .version(ServerApiVersion.V1)
                                .strict(true)
                                .build())
                        .build());
                LockClient locks = LockClient.open(
                        MongoLockProvider.on(strict, name), LockOptions.parse("mongodb://?operation-timeout=20s"));
                Lease lease = locks.acquire(LockRequest.of("a"))) {
            assertThat(locks.guarantees().faults(Property.EXCLUSION)).isEmpty();
            assertThat(lease.findToken()).isEmpty();
        }
    }

    /** The 10,000 contended names of MANY_WAITERS exceed the documented limit for polling. */
    @Tag("full")
    @ParameterizedTest
    @EnumSource(names = {"FULL_HEAP", "STARVED_CARRIER"})
    void holderSurvives(HolderScenario scenario) throws Exception {
        scenario.assertSurvived(
                "mongodb://" + LockOptions.show(servers.primary().address()) + "/" + name);
    }
}
