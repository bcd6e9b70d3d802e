package dev.holdfast.lock.redis;

import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;

/** Sends the acquire requests of one client's readers; see shared-acquire.lua. Thread-safe. */
final class RedisReaders {
    /** The start of the ID under which a group of readers holds a lock. Also defined in readers.lua. */
    static final String GROUP_PREFIX = "shared.";

    static final RedisScript INSPECT = new RedisScript(RedisReaders.class, "inspect", 2, "readers", "shared-inspect");

    private static final RedisScript ACQUIRE = new RedisScript(
            RedisReaders.class, "shared-acquire", 3, "server", "grant", "waiters", "take", "readers", "shared-queue");

    // These two constants are also defined in shared-acquire.lua.
    private static final Long TOO_MANY_READERS = -8L;
    private static final int MAX_READERS = 1000;

    /** The longest sleep behind a waiting writer, because no notification follows if that writer gives up. */
    private static final long BEHIND_WRITER_MILLIS = 250;

    /** What refused each waiting attempt last. An attempt is forgotten when the engine drops it, however it ends. */
    private final Map<AcquireAttempt, String> refusedBy = Collections.synchronizedMap(new WeakHashMap<>());

    /** Sends one request, and returns a response of take.lua. */
    Reply send(RedisAcquirer acquirer, AcquireAttempt attempt, long deadline)
            throws BackendException, InterruptedException {
        Reply reply = acquirer.runAcquireScript(ACQUIRE, attempt, deadline, refusedBy.getOrDefault(attempt, ""));
        if (TOO_MANY_READERS.equals(reply.value())) {
            throw BackendException.transientRefusal(
                    "the lock has " + MAX_READERS + " readers, which is the limit on Redis; wait longer, or let several"
                            + " tasks share one lease",
                    null);
        }
        if (reply.value() instanceof Long) {
            recordRefusal(attempt, "writer");
            return reply;
        }
        String text = RedisReplies.text(reply);
        if (!text.startsWith(GROUP_PREFIX)) {
            return reply;
        }
        recordRefusal(attempt, text);
        return new Reply(BEHIND_WRITER_MILLIS, reply.sentAt());
    }

    private void recordRefusal(AcquireAttempt attempt, String cause) {
        if (attempt.mayQueue()) {
            refusedBy.put(attempt, cause);
        }
    }
}
