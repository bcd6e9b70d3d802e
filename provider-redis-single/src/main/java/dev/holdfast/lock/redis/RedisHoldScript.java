package dev.holdfast.lock.redis;

import static dev.holdfast.lock.redis.client.RedisScript.utf8;

import dev.holdfast.lock.redis.client.RedisConnector.Outcome;
import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptRunner;
import dev.holdfast.lock.spi.BackendException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An operation on a granted lock of either mode.
 *
 * @param exclusive the script whose only key is the lock
 * @param anyMode the script whose second key is a reader list, or the lock again for an exclusive holder
 */
record RedisHoldScript(RedisScript exclusive, RedisScript anyMode) {
    static final RedisScript RENEW_ANY_MODE =
            new RedisScript(RedisHoldScript.class, "renew", 2, "readers", "shared-renew").withPriority();
    static final RedisScript CHECK_ANY_MODE =
            new RedisScript(RedisHoldScript.class, "check", 2, "readers", "shared-check");
    static final RedisScript RELEASE_ANY_MODE = new RedisScript(
            RedisHoldScript.class, "release", 2, "waiters", "readers", "shared-queue", "shared-release");

    /**
     * The holder that an operation concerns.
     *
     * @param readerList the key of the lock's reader list, or null for an exclusive holder
     */
    record Owner(String key, @Nullable String readerList, String id) {}

    /** One call, with the arguments that follow the owner ID. */
    record Call(Owner owner, List<String> arguments) {
        private boolean isShared() {
            return owner.readerList != null;
        }

        private byte[][] encode(RedisScript script) {
            int keyCount = script.keyCount();
            byte[][] encoded = new byte[keyCount + 1 + arguments.size()][];
            encoded[0] = utf8(owner.key);
            if (keyCount > 1) {
                encoded[1] = utf8(Objects.requireNonNullElse(owner.readerList, owner.key));
            }
            encoded[keyCount] = utf8(owner.id);
            for (int i = 0; i < arguments.size(); i++) {
                encoded[keyCount + 1 + i] = utf8(arguments.get(i));
            }
            return encoded;
        }
    }

    Reply run(ScriptRunner runner, Call call, long deadline) throws BackendException, InterruptedException {
        RedisScript script = call.isShared() ? anyMode : exclusive;
        return runner.run(script, deadline, call.encode(script));
    }

    /** Runs the calls as one batch. With a batch per mode, a silent primary would use up the time of the second. */
    List<Outcome> runEach(ScriptRunner runner, List<Call> calls, long deadline) throws InterruptedException {
        RedisScript script = calls.stream().anyMatch(Call::isShared) ? anyMode : exclusive;
        return runner.runEach(
                script, calls.stream().map(call -> call.encode(script)).toList(), deadline);
    }
}
