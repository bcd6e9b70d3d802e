package dev.holdfast.lock.cli;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.net.InetSocketAddress;
import java.util.List;

/** One Redis server for all tests of this JVM. Testcontainers removes it when the JVM exits. */
final class SharedRedis {
    static final String PASSWORD = "hush-hush";

    private static final Node SERVER = Node.of(
            "redis",
            "redis:8.0",
            6379,
            Ready.answering("PING\r\n", "-NOAUTH"),
            container -> container.withCommand("redis-server", "--save", "", "--requirepass", PASSWORD));

    static {
        Node.start(List.of(SERVER));
    }

    private SharedRedis() {}

    static InetSocketAddress address() {
        return SERVER.address();
    }

    static String uri() {
        return uri(address());
    }

    /** Returns the URI for an address that leads to the server. */
    static String uri(InetSocketAddress address) {
        return "redis://:" + PASSWORD + "@" + LockOptions.show(address);
    }
}
