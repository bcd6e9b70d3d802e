package dev.holdfast.lock.testing;

import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;

/** Single MongoDB processes in containers. */
public final class StandaloneMongo {
    private StandaloneMongo() {}

    /** Returns a server without replication or login that has not been started. */
    public static Node node() {
        return node("mongod --bind_ip_all --quiet --wiredTigerCacheSizeGB 0.25");
    }

    /** Returns a container of MongoDB's image that will run this command. */
    public static Node node(String command) {
        return Node.of(
                "mongo",
                "mongo:8.0",
                27017,
                // MongoDB answers a browser with a notice.
                Ready.answering("GET / HTTP/1.0\r\n\r\n", "HTTP"),
                // The image sets 0, with which the server exits on Linux 6.19 and newer (SERVER-121912).
                container -> container
                        .withEnv("GLIBC_TUNABLES", "glibc.pthread.rseq=1")
                        .withCommand(command));
    }
}
