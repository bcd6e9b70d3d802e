package dev.holdfast.compatibility;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Route;
import java.time.Duration;

/** The server behind the released harness of {@link ReleasedTckIT}, which may use only documented types. */
final class MemoryServers implements Harness {
    private final MemoryServer server;

    MemoryServers(TimeSource time) {
        server = MemoryServer.durable(time);
    }

    @Override
    public void revoke(String name) {
        server.revoke("holdfast", name);
    }

    @Override
    public long leftovers() {
        return server.size();
    }

    @Override
    public Route route() {
        return new LinkRoute(server.link());
    }

    private record LinkRoute(MemoryServer.Link link) implements Route {
        @Override
        public LockProvider provider() {
            return MemoryLockProvider.on(link);
        }

        @Override
        public LockOptions.Builder options() {
            return LockOptions.builder("memory");
        }

        @Override
        public void delay(Duration each) {
            link.delay(each);
        }

        @Override
        public void hold() {
            link.hold();
        }

        @Override
        public void cut() {
            link.cut();
        }

        @Override
        public void mend() {
            link.mend();
        }

        @Override
        public void dropNextReply() {
            link.dropNextReply();
        }

        @Override
        public void delayNextRequest() {
            link.delayNextRequest();
        }

        @Override
        public void deliver() {
            link.deliver();
        }
    }
}
