package dev.holdfast.lock.redlock;

import dev.holdfast.lock.redis.client.RedisScript;

/** The Lua scripts that run on the nodes. Each script's header describes its keys, arguments and response. */
final class RedlockScripts {
    static final RedisScript ACQUIRE = new RedisScript(RedlockScripts.class, "acquire", 4, "queue");
    /** Requests a missing vote of a held lock, as a part of its renewal. */
    static final RedisScript RESTORE = ACQUIRE.withPriority();

    static final RedisScript RENEW = new RedisScript(RedlockScripts.class, "renew", 1).withPriority();
    static final RedisScript EXPIRE = new RedisScript(RedlockScripts.class, "expire", 1);
    static final RedisScript CHECK = new RedisScript(RedlockScripts.class, "check", 1);
    static final RedisScript RELEASE = new RedisScript(RedlockScripts.class, "release", 2, "queue");
    static final RedisScript LEAVE = new RedisScript(RedlockScripts.class, "leave", 2, "queue");
    static final RedisScript INSPECT = new RedisScript(RedlockScripts.class, "inspect", 1);
    static final RedisScript REVOKE = new RedisScript(RedlockScripts.class, "revoke", 2);
    static final RedisScript PUBLISH = new RedisScript(RedlockScripts.class, "publish", 0);

    private RedlockScripts() {}
}
