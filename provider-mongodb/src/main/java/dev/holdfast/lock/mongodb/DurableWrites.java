package dev.holdfast.lock.mongodb;

import com.mongodb.MongoException;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoDatabase;
import com.mongodb.connection.ClusterType;
import dev.holdfast.lock.mongodb.MongoProbe.Deployment;
import dev.holdfast.lock.spi.support.ProbeCache;
import org.bson.Document;

/**
 * Sends each write with the concern that makes it durable on the server that receives it.
 *
 * <p>A replica set needs {@code w: "majority"}. A standalone server needs {@code w: 1}, because it confirms a majority
 * write before it has synced its journal (SERVER-139311). The latest probe chooses the concern. An operator can convert
 * the server at any restart, so a response counts only if it fits that probe or a new one.
 */
final class DurableWrites {
    private static final Document MAJORITY = Document.parse("{w: 'majority', j: true}");
    private static final Document JOURNALED = Document.parse("{w: 1, j: true}");

    private final MongoClient client;
    private final ProbeCache<MongoProbe> probes;

    DurableWrites(MongoClient client, ProbeCache<MongoProbe> probes) {
        this.client = client;
        this.probes = probes;
    }

    /** Runs an idempotent command, and returns its response once the write is durable. */
    Document confirm(MongoDatabase database, Document command) {
        for (int attempt = 0; attempt < 2; attempt++) {
            Deployment expected = probes.snapshot().deployment();
            Document response = send(database, command, expected);
            if (fits(response, expected)) {
                return response;
            }
            MongoProbe probe = MongoProbe.read(database, client.getClusterDescription());
            probes.publish(probe);
            if (concern(probe.deployment()).equals(concern(expected))) {
                return response;
            }
        }
        throw new MongoException("the address leads to both a standalone server and a replica set; use one deployment");
    }

    /** Runs a command whose loss is safe, such as a release. */
    Document send(MongoDatabase database, Document command) {
        return send(database, command, probes.snapshot().deployment());
    }

    /**
     * The driver neither retries a plain command nor applies the client's write concern to it, but it does not check
     * that the concern was met either.
     */
    private static Document send(MongoDatabase database, Document command, Deployment deployment) {
        Document response = database.runCommand(command.append("writeConcern", concern(deployment)));
        if (response.get("writeConcernError") instanceof Document error) {
            throw new MongoException(
                    error.getInteger("code", 0),
                    "MongoDB did not confirm that the write is durable: " + error.get("errmsg"));
        }
        return response;
    }

    private static Document concern(Deployment deployment) {
        return deployment == Deployment.STANDALONE ? JOURNALED : MAJORITY;
    }

    /**
     * A standalone server never reports an operation time. A new replica set omits it too until it has a key to sign
     * it, so the driver must also have seen a standalone server.
     */
    private boolean fits(Document response, Deployment expected) {
        boolean replicated = response.containsKey("operationTime");
        return switch (expected) {
            case STANDALONE -> !replicated && client.getClusterDescription().getType() == ClusterType.STANDALONE;
            case REPLICA_SET, SHARDED -> replicated;
            case UNKNOWN -> true; // No fault is claimed.
        };
    }
}
