package dev.holdfast.lock.redlock;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.JedisVersionsContract;
import org.junit.jupiter.api.BeforeAll;

class RedlockJedisVersionsIT extends SharedNodes implements JedisVersionsContract {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    @Override
    public LockOptions options() {
        return links.options();
    }

    @Override
    public boolean hasSubscriber() {
        return servers.admin(0, admin -> !admin.pubsubChannels().isEmpty());
    }
}
