package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.testing.Background;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** Forwards sessions to a server, but responds to {@code srvr} itself. */
final class StatusRelay implements AutoCloseable {
    private static final byte[] COMMAND = "srvr".getBytes(StandardCharsets.US_ASCII);

    private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final AtomicInteger commands = new AtomicInteger();
    private volatile CompletableFuture<String> status = new CompletableFuture<>();

    /** Creates a relay that holds back its responses until {@link #respond} is called. */
    StatusRelay(InetSocketAddress server) throws IOException {
        var unused = Background.start(() -> {
            while (true) {
                Socket client = listener.accept();
                var unusedConnection = Background.start(() -> serve(client, server));
            }
        });
    }

    InetSocketAddress address() {
        return new InetSocketAddress(listener.getInetAddress(), listener.getLocalPort());
    }

    /** Responds with this text to the commands that are held back, and to all later ones. */
    void respond(String text) {
        status.complete(text);
        status = CompletableFuture.completedFuture(text);
    }

    void respondWithVersion(String version) {
        respond("Zookeeper version: " + version + "-c26634f3, built on 2024-10-17 23:21 UTC\nMode: follower\n");
    }

    /** Counts the commands that have arrived. */
    int commands() {
        return commands.get();
    }

    private long serve(Socket client, InetSocketAddress server) throws IOException {
        try (client) {
            OutputStream toClient = client.getOutputStream();
            byte[] start = client.getInputStream().readNBytes(COMMAND.length);
            if (Arrays.equals(start, COMMAND)) {
                commands.incrementAndGet();
                toClient.write(status.join().getBytes(StandardCharsets.UTF_8));
                return 0;
            }
            try (Socket upstream = new Socket(server.getHostString(), server.getPort())) {
                upstream.getOutputStream().write(start);
                var unused = Background.start(() -> upstream.getInputStream().transferTo(toClient));
                return client.getInputStream().transferTo(upstream.getOutputStream());
            }
        }
    }

    @Override
    public void close() throws IOException {
        respond("");
        listener.close();
    }
}
