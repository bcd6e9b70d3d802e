package dev.holdfast.lock.redis;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.JedisVersionsContract;

class RedisJedisVersionsIT implements JedisVersionsContract {
    private final TestServer server = TestServer.shared();

    @Override
    public LockOptions options() {
        return server.options();
    }

    @Override
    public boolean hasSubscriber() {
        return server.channels() == 1;
    }
}
