package dev.holdfast.lock.redis;

import dev.holdfast.lock.Option;
import dev.holdfast.lock.redis.client.RedisNames;
import dev.holdfast.lock.redis.client.RedisScript;

/**
 * A storage format for locks: the channels, and the scripts that read and write the {@linkplain RedisKeys keys}.
 * Scripts of the same name have the same arguments and responses in every layout.
 */
// Scripts are never modified after they are loaded.
@SuppressWarnings("ImmutableEnumChecker")
enum RedisLayout {
    /** The default. Each client has its own channel for each lock, so that a release wakes only one client. */
    HOLDFAST(
            "",
            new RedisScript(RedisLayout.class, "acquire", 2, "server", "grant", "waiters", "take"),
            new RedisScript(RedisLayout.class, "release", 1, "waiters")) {
        @Override
        String releaseChannel(String key) {
            return RedisNames.channel(key) + ":";
        }

        @Override
        String waiterChannel(String key, String clientId) {
            return releaseChannel(key) + clientId;
        }
    },

    /** The format of Redisson's {@code RLock}. The key is the lock name, and a release wakes all waiting clients. */
    REDISSON(
            "redisson-",
            new RedisScript(RedisLayout.class, "redisson-acquire", 3, "server", "grant", "queue"),
            new RedisScript(RedisLayout.class, "redisson-release", 1)) {
        @Override
        String releaseChannel(String key) {
            String prefix = "redisson_lock__channel:";
            return key.contains("{") ? prefix + key : prefix + "{" + key + "}";
        }

        @Override
        String waiterChannel(String key, String clientId) {
            return releaseChannel(key);
        }
    };

    final RedisScript acquire;
    final RedisScript handoff;
    final RedisHoldScript release;
    final RedisHoldScript renew;
    final RedisScript expire;
    final RedisHoldScript check;
    final RedisScript inspect;

    RedisLayout(String scriptPrefix, RedisScript acquire, RedisScript release) {
        this.acquire = acquire;
        this.release = new RedisHoldScript(release, RedisHoldScript.RELEASE_ANY_MODE);
        handoff = new RedisScript(RedisLayout.class, scriptPrefix + "handoff", 2, "server", "grant");
        renew = new RedisHoldScript(
                new RedisScript(RedisLayout.class, scriptPrefix + "renew", 1).withPriority(),
                RedisHoldScript.RENEW_ANY_MODE);
        expire = new RedisScript(RedisLayout.class, scriptPrefix + "expire", 1);
        check = new RedisHoldScript(
                new RedisScript(RedisLayout.class, scriptPrefix + "check", 1), RedisHoldScript.CHECK_ANY_MODE);
        inspect = new RedisScript(RedisLayout.class, scriptPrefix + "inspect", 1);
    }

    /** Returns whether the lock's value lists the waiting clients. If not, acquire takes the queue as a third key. */
    boolean storesWaiters() {
        return this == HOLDFAST;
    }

    /** Returns whether the keys of locks can be told from an application's other keys. */
    boolean hasKeyPrefix() {
        return this == HOLDFAST;
    }

    /** Returns the channel that a release publishes on, or the common prefix if each client has its own channel. */
    abstract String releaseChannel(String key);

    /** Returns the channel that a waiting client subscribes to. */
    abstract String waiterChannel(String key, String clientId);

    @Override
    public String toString() {
        return Option.word(this);
    }
}
