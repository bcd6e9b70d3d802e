package dev.holdfast.lock.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/** Makes a primary take a connection for a replica that reports often, but is far behind. */
final class LaggingReplica {
    private LaggingReplica() {}

    /** Reports until the connection is closed: first an old offset, and every write once it has caught up. */
    static void attach(Socket connection, BooleanSupplier hasCaughtUp) throws IOException {
        OutputStream replication = connection.getOutputStream();
        replication.write("PSYNC ? -1\r\n".getBytes(UTF_8));
        var unused = Background.start(() -> {
            while (true) {
                long offset = hasCaughtUp.getAsBoolean() ? Integer.MAX_VALUE : 1;
                replication.write(("REPLCONF ACK " + offset + "\r\n").getBytes(UTF_8));
                Wait.pass(Duration.ofMillis(100));
            }
        });
    }
}
