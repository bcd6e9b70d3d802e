package dev.holdfast.lock.bench;

import com.mongodb.WriteConcern;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoDatabase;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.StandaloneMongo;
import java.util.List;
import java.util.Map;
import net.javacrumbs.shedlock.provider.mongo.MongoLockProvider;
import org.bson.Document;

/** Compares Holdfast with ShedLock on a replica set of one member. Both wait for journaled majority writes. */
final class MongoDbSuite implements Suite {
    private static final Peer HOLDFAST = Peer.holdfast("Holdfast", Map.of());

    private static final Peer SHEDLOCK = new Peer("ShedLock", servers -> {
        MongoClient client = connect(servers);
        return Peer.shedLock(
                new MongoLockProvider(client.getDatabase(servers.path())
                        .getCollection("shedLock")
                        .withWriteConcern(WriteConcern.MAJORITY.withJournal(true))),
                client);
    });

    /** Turns off retryable writes, which cost the server extra writes that Holdfast does not need. */
    private static MongoClient connect(LockOptions servers) {
        return MongoClients.create(
                "mongodb://" + LockOptions.show(servers.hosts(27017).get(0)) + "/?retryWrites=false");
    }

    @Override
    public String name() {
        return "mongodb";
    }

    @Override
    public Peer holdfast() {
        return HOLDFAST;
    }

    @Override
    public List<Library> libraries() {
        return List.of(new Library("MongoDB", "ShedLock", "shedlock-provider-mongo", SHEDLOCK, holdfast()));
    }

    @Override
    public List<Node> nodes() {
        return List.of(StandaloneMongo.node("mongod --bind_ip_all --quiet --replSet rs"));
    }

    @Override
    public String uri(String hosts) {
        return "mongodb://" + hosts + "/bench";
    }

    @Override
    public ServerStats prepare(LockOptions servers) {
        MongoClient client = connect(servers);
        MongoDatabase admin = client.getDatabase("admin");
        initiateIfNew(admin);
        return new ServerStats() {
            @Override
            public String description() {
                return "MongoDB " + status().get("version")
                        + ", one member, with journaled majority writes. Server operations are requests.";
            }

            @Override
            public long operations() {
                return status().getEmbedded(List.of("network", "numRequests"), Number.class)
                        .longValue();
            }

            private Document status() {
                return admin.runCommand(new Document("serverStatus", 1));
            }

            @Override
            public void close() {
                client.close();
            }
        };
    }

    private static void initiateIfNew(MongoDatabase admin) {
        Document hello = admin.runCommand(new Document("hello", 1));
        if (hello.containsKey("isreplicaset")) {
            admin.runCommand(new Document("replSetInitiate", new Document()));
            while (!hello.getBoolean("isWritablePrimary")) {
                // The server responds when its state changes.
                hello = admin.runCommand(new Document("hello", 1)
                        .append("topologyVersion", hello.get("topologyVersion"))
                        .append("maxAwaitTimeMS", 1000));
            }
        }
    }
}
