package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.bson.Document;
import org.junit.jupiter.api.Test;

/** A client continues from the documents of format version 4. The provider's own test pins those that it writes. */
class MongoLayoutIT {
    @Test
    void storedLocksExcludeAndTokensKeepRising() throws Exception {
        try (Servers servers = Servers.start("mongodb");
                MongoClient mongo = MongoClients.create(servers.uri())) {
            MongoCollection<Document> locks = mongo.getDatabase("holdfast").getCollection("holdfast_locks");
            for (String json : Files.readAllLines(Path.of("released/ae1892e/mongodb-documents.jsonl"))) {
                locks.insertOne(Document.parse(json));
            }
            try (LockClient client = LockProviders.open(servers.uri() + "/?operation-timeout=10s")) {
                assertThat(client.tryAcquire(LockRequest.of("café/$held").waitUpTo(Duration.ZERO)))
                        .isEmpty();
                LockStatus.Holder holder =
                        client.inspect("café/$held").flatMap(LockStatus::holder).orElseThrow();
                assertThat(holder.id()).isEqualTo("old.1");
                assertThat(holder.token()).hasValue(50);
                assertThat(client.revoke("café/$held", holder.id())).isTrue();

                assertThat(nextToken(client, "café/$held")).isEqualTo(51);
                assertThat(nextToken(client, "expired")).isEqualTo(61);
                assertThat(nextToken(client, "released")).isEqualTo(9007199254740993L);
                assertThat(nextToken(client, "below the floor")).isEqualTo(42);
                assertThat(nextToken(client, "new")).isEqualTo(42);
            }
        }
    }

    private static long nextToken(LockClient client, String name) throws InterruptedException {
        try (Lease lease = client.acquire(LockRequest.of(name))) {
            return lease.token();
        }
    }
}
