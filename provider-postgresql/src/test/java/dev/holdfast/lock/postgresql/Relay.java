package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.testing.Background;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;

/** A proxy that can fall silent just before the end of a request. It keeps that connection to the server open, as proxies do. */
final class Relay implements AutoCloseable {
    /** Whether the end of the next acquire request is withheld. The proxy resets this flag when it does so. */
    final AtomicBoolean withholdsEnd = new AtomicBoolean();

    private final ServerSocket listener;
    private final Queue<Socket> sockets = new ConcurrentLinkedQueue<>();

    Relay(InetSocketAddress target) throws IOException {
        this(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), target);
    }

    Relay(InetSocketAddress address, InetSocketAddress target) throws IOException {
        listener = new ServerSocket(address.getPort(), 50, address.getAddress());
        var unused = Background.start(() -> {
            while (true) {
                Socket client = listener.accept();
                Socket server = new Socket(target.getHostString(), target.getPort());
                sockets.add(client);
                sockets.add(server);
                var unusedRequests = Background.start(() -> forward(client, server));
                var unusedResponses = Background.start(() -> forward(server, client));
            }
        });
    }

    InetSocketAddress address() {
        return (InetSocketAddress) listener.getLocalSocketAddress();
    }

    private boolean forward(Socket from, Socket to) throws IOException {
        byte[] buffer = new byte[65536];
        for (int length; (length = from.getInputStream().read(buffer)) > 0; ) {
            String text = new String(buffer, 0, length, StandardCharsets.ISO_8859_1);
            // A single statement has no COMMIT, and must not start before its last byte arrives.
            int commit = text.contains("E'acquire'")
                    ? length - 1
                    : text.contains("\"acquire\"") ? text.lastIndexOf("\nCOMMIT") : 0;
            if (commit > 0 && withholdsEnd.getAndSet(false)) {
                to.getOutputStream().write(buffer, 0, commit);
                return false;
            }
            to.getOutputStream().write(buffer, 0, length);
        }
        to.shutdownOutput();
        return true;
    }

    @Override
    public void close() throws IOException {
        listener.close();
        for (Socket socket : sockets) {
            socket.close();
        }
    }
}
