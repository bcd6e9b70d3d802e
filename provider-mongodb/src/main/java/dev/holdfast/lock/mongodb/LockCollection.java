package dev.holdfast.lock.mongodb;

import com.mongodb.MongoCommandException;
import com.mongodb.ReadConcern;
import com.mongodb.client.MongoDatabase;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.PollingBackend.Grant;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import org.bson.Document;

/**
 * The documents of one namespace, and the commands on them. The methods block, and throw the driver's exceptions.
 *
 * <pre>
 * {_id: "NAMESPACE:NAME", token: 7, owner: "…", expiresAt: Date, renewals: 0}   a lock that is held until expiresAt
 * {_id: "NAMESPACE:NAME", token: 7}                                             a released lock
 * {_id: "NAMESPACE", floor: 1000}                                               which every new token exceeds
 * </pre>
 *
 * <p>Each change is atomic, because it affects one document. It counts only once a majority has journaled it, so every
 * later primary has it. A primary that is cut off still acknowledges a majority write that changes nothing. Every
 * command that confirms a lease therefore increments {@code token} or {@code renewals}.
 */
final class LockCollection {
    static final String NAME = "holdfast_locks";

    static final int BATCH_SIZE = 1000;

    private static final int DUPLICATE_KEY = 11000;
    private static final Document UNEXPIRED = Document.parse("{$gt: ['$expiresAt', '$$NOW']}");

    /** The branches handle the floor document, a repeated acquire (rule P3), a busy lock and a free lock. */
    private static final List<Document> ACQUIRE = pipeline("""
            {$replaceWith: {$switch: {
              branches: [
                {case: '$floor', then: '$$ROOT'},
                {case: {$eq: ['$owner', '$$owner']}, then: {$mergeObjects: ['$$ROOT', {
                  expiresAt: {$max: ['$expiresAt', {$add: ['$$NOW', '$$millis']}]},
                  renewals: {$add: ['$renewals', 1]}}]}},
                {case: {$gt: ['$expiresAt', '$$NOW']}, then: '$$ROOT'}],
              default: {
                _id: '$$id',
                token: {$toLong: {$add: [{$max: ['$token', '$$floor']}, 1]}},
                owner: '$$owner',
                expiresAt: {$add: ['$$NOW', '$$millis']},
                renewals: 0}}}}""");

    /** Never shortens the lease, which may include a minimum hold time. */
    private static final List<Document> RENEW = pipeline("""
            {$set: {
              expiresAt: {$max: ['$expiresAt', {$add: ['$$NOW', '$$millis']}]},
              renewals: {$add: ['$renewals', 1]}}}""");

    private static final List<Document> EXPIRE_AFTER =
            pipeline("{$set: {expiresAt: {$add: ['$$NOW', '$$millis']}, renewals: {$add: ['$renewals', 1]}}}");

    /** Keeps the document, because it is the token counter. */
    private static final Document RELEASE = Document.parse("{$unset: {owner: 1, expiresAt: 1, renewals: 1}}");

    private static final Document STATUS =
            Document.parse("{owner: 1, token: 1, remaining: {$subtract: ['$expiresAt', '$$NOW']}}");

    private final String namespace;
    private final DurableWrites writes;
    private final AtomicLong knownFloor = new AtomicLong();

    LockCollection(String namespace, DurableWrites writes) {
        this.namespace = namespace;
        this.writes = writes;
    }

    /**
     * Takes a lock and returns its token, or returns empty if it is busy.
     *
     * <p>An update cannot read a second document, so the client sends the token floor that it knows. If the floor has
     * risen since, the query matches the floor document, which sorts before every lock, and the client tries again.
     */
    OptionalLong acquire(MongoDatabase database, String name, String owner, Duration lease) {
        long floor = knownFloor.get();
        Document query = new Document("_id", new Document("$in", List.of(namespace, id(name))))
                .append("floor", new Document("$not", new Document("$lte", floor)));
        Document variables = millis(lease)
                .append("id", literal(id(name)))
                .append("owner", literal(owner))
                .append("floor", floor);
        Document command = findAndModify(query, ACQUIRE)
                .append("let", variables)
                .append("sort", new Document("_id", 1))
                .append("upsert", true)
                .append("new", true);
        Document result;
        try {
            result = write(database, command).orElseThrow();
        } catch (MongoCommandException e) {
            if (e.getErrorCode() != DUPLICATE_KEY) {
                throw e;
            }
            // A concurrent acquire has just created the document, and may have been this owner's earlier request.
            result = write(database, command).orElseThrow();
        }
        if (result.get("floor") instanceof Number raised && raised.longValue() > floor) {
            knownFloor.accumulateAndGet(raised.longValue(), Math::max);
            return acquire(database, name, owner, lease);
        }
        return owner.equals(result.get("owner")) ? OptionalLong.of(number(result, "token")) : OptionalLong.empty();
    }

    boolean renew(MongoDatabase database, Grant grant, Duration lease) {
        Document command = findAndModify(held(grant), RENEW).append("let", millis(lease));
        return write(database, command).isPresent();
    }

    void expireAfter(MongoDatabase database, Grant grant, Duration remaining) {
        write(database, findAndModify(held(grant), EXPIRE_AFTER).append("let", millis(remaining)));
    }

    boolean isHeld(MongoDatabase database, Grant grant, ReadConcern concern) {
        return database.getCollection(NAME)
                        .withReadConcern(concern)
                        .find(held(grant))
                        .first()
                != null;
    }

    /** Frees a lock, and returns false if the owner did not have it. */
    boolean release(MongoDatabase database, String name, String owner) {
        return writes.send(database, findAndModify(held(name, owner), RELEASE)).get("value") != null;
    }

    void raiseFloor(MongoDatabase database, long floor) {
        Document update = new Document("$max", new Document("floor", floor));
        write(database, findAndModify(new Document("_id", namespace), update).append("upsert", true));
    }

    /** Raises the floor to the highest token of a free lock. Returns that token, or 0 if no lock is free. */
    long raiseFloorOverFreeLocks(MongoDatabase database) {
        Document highest = database.getCollection(NAME)
                .find(freeLocks(idsAfter(""), Long.MAX_VALUE))
                .sort(new Document("token", -1))
                .first();
        if (highest == null) {
            return 0;
        }
        raiseFloor(database, number(highest, "token"));
        return number(highest, "token");
    }

    /**
     * Deletes a batch of the free locks whose names follow the given one, and whose tokens are at most the floor. Deletes
     * nothing if the stored floor is lower, as after a restore.
     *
     * @return the name at which the next batch starts, or empty at the end
     */
    Optional<String> deleteFreeLocks(MongoDatabase database, String after, long floor) {
        var documents = database.getCollection(NAME);
        List<String> ids = documents
                .find(freeLocks(idsAfter(after), floor))
                .sort(new Document("_id", 1))
                .limit(BATCH_SIZE)
                .map(lock -> lock.getString("_id"))
                .into(new ArrayList<>());
        Document storedFloor = new Document("_id", namespace).append("floor", new Document("$gte", floor));
        if (ids.isEmpty() || documents.find(storedFloor).first() == null) {
            return Optional.empty();
        }
        // The conditions spare a lock that was taken since the query. The write concern keeps the secondaries in step.
        Document delete = new Document("q", freeLocks(new Document("$in", ids), floor)).append("limit", 0);
        writes.send(database, new Document("delete", NAME).append("deletes", List.of(delete)));
        return Optional.of(name(ids.get(ids.size() - 1)));
    }

    private static Document freeLocks(Document ids, long maxToken) {
        return new Document("_id", ids)
                .append("token", new Document("$lte", maxToken))
                .append("$expr", new Document("$not", UNEXPIRED));
    }

    LockStatus inspect(MongoDatabase database, String name) {
        return findHeld(database, id(name)).stream()
                .findFirst()
                .orElseGet(() -> new LockStatus(name, Optional.empty(), Optional.empty()));
    }

    List<LockStatus> heldLocks(MongoDatabase database) {
        return findHeld(database, idsAfter(""));
    }

    private List<LockStatus> findHeld(MongoDatabase database, Object ids) {
        // The condition on the owner lets the server use a sparse index, if the operator has created one.
        return database.getCollection(NAME)
                .find(new Document("_id", ids)
                        .append("owner", new Document("$exists", true))
                        .append("$expr", UNEXPIRED))
                .projection(STATUS)
                .map(this::status)
                .into(new ArrayList<>());
    }

    private LockStatus status(Document lock) {
        LockStatus.Holder holder = new LockStatus.Holder(
                lock.getString("owner"),
                OptionalLong.of(number(lock, "token")),
                Optional.of(Duration.ofMillis(number(lock, "remaining"))));
        return new LockStatus(name(lock.getString("_id")), Optional.of(holder), Optional.empty());
    }

    private Document held(Grant grant) {
        return held(grant.name(), grant.owner()).append("token", grant.token());
    }

    private Document held(String name, String owner) {
        return new Document("_id", id(name)).append("owner", owner).append("$expr", UNEXPIRED);
    }

    private String id(String name) {
        return namespace + ":" + name;
    }

    private String name(String id) {
        return id.substring(namespace.length() + 1);
    }

    private Document idsAfter(String name) {
        // A semicolon is the character after the colon.
        return new Document("$gt", id(name)).append("$lt", namespace + ";");
    }

    /** Runs a {@code findAndModify} durably, and returns the document that it matched. */
    private Optional<Document> write(MongoDatabase database, Document command) {
        return Optional.ofNullable(writes.confirm(database, command).get("value", Document.class));
    }

    private static Document findAndModify(Document query, Object update) {
        return new Document("findAndModify", NAME).append("query", query).append("update", update);
    }

    private static Document millis(Duration duration) {
        return new Document("millis", Deadlines.ceilMillis(duration));
    }

    /** Keeps text from being read as an expression. */
    private static Document literal(String text) {
        return new Document("$literal", text);
    }

    private static long number(Document document, String field) {
        return document.get(field, Number.class).longValue();
    }

    private static List<Document> pipeline(String stage) {
        return List.of(Document.parse(stage));
    }
}
