package dev.holdfast.lock.mongodb;

import com.mongodb.MongoCommandException;
import com.mongodb.client.MongoDatabase;
import com.mongodb.connection.ClusterConnectionMode;
import com.mongodb.connection.ClusterDescription;
import dev.holdfast.lock.spi.BackendException;
import java.util.ArrayList;
import java.util.List;
import org.bson.Document;

/**
 * The facts about a deployment that decide its guarantees. Reading them needs only the role {@code read}.
 *
 * @param collection the full name of the lock collection
 * @param electable the number of members that can become primary; all of them vote
 * @param passive the number of other visible members with data, which may or may not vote
 * @param direct whether the driver stays with one server instead of following the primary
 * @param obstacle why locks cannot be granted, with the remedy, or empty
 */
record MongoProbe(
        Deployment deployment,
        String version,
        String collection,
        int electable,
        int passive,
        int arbiters,
        boolean direct,
        String obstacle) {
    /** MongoDB 5.0 added the variables that the lock commands use. */
    private static final int MIN_WIRE_VERSION = 13;

    enum Deployment {
        STANDALONE,
        REPLICA_SET,
        SHARDED,
        /** A server that speaks MongoDB's protocol, but does not show that it is MongoDB. */
        UNKNOWN
    }

    static MongoProbe read(MongoDatabase database, ClusterDescription cluster) {
        Document hello = database.runCommand(new Document("hello", 1));
        Document build = buildInfo(database);
        String collection = database.getName() + "." + LockCollection.NAME;
        return new MongoProbe(
                deployment(hello, build),
                build.get("version", "of unknown version"),
                collection,
                texts(hello, "hosts").size(),
                texts(hello, "passives").size(),
                texts(hello, "arbiters").size(),
                cluster.getConnectionMode() == ClusterConnectionMode.SINGLE,
                hello.getInteger("maxWireVersion", 0) < MIN_WIRE_VERSION
                        ? "the server is older than MongoDB 5.0; upgrade it"
                        : obstacleIn(database, collection));
    }

    void requireUsable() throws BackendException {
        if (!obstacle.isEmpty()) {
            throw new BackendException(BackendException.Kind.REFUSED, obstacle, null);
        }
    }

    /** Other products also pose as replica sets and routers, so MongoDB is recognised by its storage engine. */
    private static Deployment deployment(Document hello, Document build) {
        if ("isdbgrid".equals(hello.get("msg"))) {
            // A router has no storage engine, but MongoDB's own names its allocator and has a topology version.
            boolean genuine = build.containsKey("allocator") && hello.containsKey("topologyVersion");
            return genuine ? Deployment.SHARDED : Deployment.UNKNOWN;
        }
        if (!texts(build, "storageEngines").contains("wiredTiger")) {
            return Deployment.UNKNOWN;
        }
        boolean member = hello.containsKey("setName") || hello.containsKey("isreplicaset");
        return member ? Deployment.REPLICA_SET : Deployment.STANDALONE;
    }

    private static Document buildInfo(MongoDatabase database) {
        try {
            return database.runCommand(new Document("buildInfo", 1));
        } catch (MongoCommandException e) {
            if (MongoErrors.isPermanent(e)) {
                return new Document(); // For example, the strict Stable API lacks this command.
            }
            throw e;
        }
    }

    private static String obstacleIn(MongoDatabase database, String collection) {
        Document info = database.listCollections()
                .filter(new Document("name", LockCollection.NAME))
                .first();
        if (info == null) {
            return ""; // The first acquire creates the collection.
        }
        Document options = info.get("options", new Document());
        for (String option : List.of("capped", "collation", "expireAfterSeconds", "timeseries", "viewOn")) {
            if (!options.getOrDefault(option, false).equals(false)) {
                return "the collection " + collection + " has the option " + option
                        + ", which can lose or confuse locks; stop all clients, drop the collection, and raise the"
                        + " tokens";
            }
        }
        for (Document index :
                database.getCollection(LockCollection.NAME).listIndexes().into(new ArrayList<>())) {
            if (index.containsKey("expireAfterSeconds")) {
                return "the collection " + collection + " has the TTL index " + index.get("name")
                        + ", which deletes token counters; drop the index, and raise the tokens";
            }
        }
        return "";
    }

    private static List<String> texts(Document document, String field) {
        return document.getList(field, String.class, List.of());
    }
}
