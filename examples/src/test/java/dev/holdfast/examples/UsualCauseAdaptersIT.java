package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Servers;
import java.time.Duration;
import java.util.UUID;
import org.assertj.core.api.AbstractStringAssert;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import redis.clients.jedis.exceptions.JedisException;

/** Runs locks that each have one common defect, whose cause the verdict must name. */
@Tag("full")
@Timeout(200)
class UsualCauseAdaptersIT {
    private static Servers redis;

    @BeforeAll
    static void start() {
        redis = Servers.redis(1);
    }

    @AfterAll
    static void stop() {
        redis.close();
    }

    private static AbstractStringAssert<?> assertFailure(String name, LockAdapter.Connector connector) {
        return assertThatThrownBy(() -> AdapterTck.of(name, redis.nodes().get(0).address(), connector)
                        .verify())
                .isInstanceOf(AssertionError.class)
                .message()
                .containsOnlyOnce("Usual cause");
    }

    @Test
    void unlockWithoutAnOwner() {
        assertFailure("plain-delete", server -> new SetNxAdapter(server) {
                    @Override
                    public void unlock(String name, String owner) {
                        redis.del(name);
                    }
                })
                .contains("Mutual exclusion:    FAILED", "Usual cause: unlock does not check the owner");
    }

    @Test
    void ownerPerClient() {
        assertFailure("owner-per-client", server -> new SetNxAdapter(server) {
                    private final String client = UUID.randomUUID().toString();

                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        return super.tryLock(name, client, lease);
                    }

                    @Override
                    public boolean extend(String name, String owner, Duration lease) {
                        return super.extend(name, client, lease);
                    }

                    @Override
                    public void unlock(String name, String owner) {
                        super.unlock(name, client);
                    }
                })
                .contains("has released its lost lease", "Usual cause: several acquisitions share an owner ID");
    }

    @Test
    void errorAsGrantAlsoFailsInAPartition() {
        assertFailure("error-is-a-grant", server -> new SetNxAdapter(server) {
                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) {
                        try {
                            return super.tryLock(name, owner, lease);
                        } catch (JedisException e) {
                            return true;
                        }
                    }
                })
                .contains("Usual cause: tryLock takes an error for a grant")
                .containsPattern("FAILED: [^:]*connection reset,\\s+client partition");
    }

    @Test
    void tokenAfterTheGrantLeavesAVerdictOnExclusion() {
        assertFailure("token-after-grant", server -> new SetNxAdapter(server) {
                    @Override
                    public long token(String name, String owner) {
                        return redis.incr(name + ":token");
                    }
                })
                .contains(
                        "Token monotonicity:  FAILED",
                        "request 2 of an acquire was held back",
                        "Usual cause: the token is drawn apart")
                .containsPattern("Mutual exclusion: +passed .*not judged under delayed request");
    }
}
