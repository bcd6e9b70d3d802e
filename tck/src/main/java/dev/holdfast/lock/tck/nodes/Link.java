package dev.holdfast.lock.tck.nodes;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * A TCP proxy that injects network faults between a fixed local port and a server whose address may change.
 *
 * <p>The proxy knows no protocol: a request is whatever a client sends in one write on one connection. Thread-safe.
 */
public final class Link implements AutoCloseable {
    private static final int BIND_ATTEMPTS = 10;
    /** The ports that the links of this JVM have had. */
    private static final Set<Integer> USED_PORTS = ConcurrentHashMap.newKeySet();

    private final Supplier<InetSocketAddress> target;
    private final ServerSocket listener;
    private final LinkState state = new LinkState();

    private Link(Supplier<InetSocketAddress> target) {
        this.target = target;
        try {
            listener = listen();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        LinkConnection.startThread("accept", this::accept);
    }

    /**
     * Prefers a port that no earlier link had, because drivers remember servers by address. For ten seconds,
     * PostgreSQL's driver would skip the primary at a port that has just led to a standby.
     */
    private static ServerSocket listen() throws IOException {
        for (int attempt = 1; ; attempt++) {
            ServerSocket socket = new ServerSocket(0, 256, InetAddress.getLoopbackAddress());
            if (USED_PORTS.add(socket.getLocalPort())) {
                return socket;
            }
            socket.close();
            if (attempt % BIND_ATTEMPTS == 0) {
                // Most ports have been used, and nearly all of them long ago.
                USED_PORTS.clear();
            }
        }
    }

    /** Opens a proxy. The supplier is called for each new connection. */
    public static Link to(Supplier<InetSocketAddress> server) {
        return new Link(server);
    }

    /** Returns the address to which clients connect. */
    public InetSocketAddress address() {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), listener.getLocalPort());
    }

    /**
     * Blocks traffic in both directions without closing connections. Blocked data is forwarded after {@link #mend()}.
     */
    public void hold() {
        state.change(() -> state.partitioned = true);
    }

    /** Resets all connections, including new ones, until {@link #mend()}. */
    public void cut() {
        state.change(() -> {
            state.cut = true;
            List.copyOf(state.connections).forEach(LinkConnection::reset);
        });
    }

    /** Ends all faults. A connection that lost a response is reset, because its stream is no longer valid. */
    public void mend() {
        state.change(() -> {
            state.partitioned = false;
            state.cut = false;
            state.dropNextReply = false;
            state.delayNextRequest = false;
            state.gate = null;
            state.delivered = true;
            state.delayNanos = 0;
            state.rate = null;
            List.copyOf(state.connections).forEach(LinkConnection::heal);
        });
    }

    /** Adds the given latency in each direction. */
    public void delay(Duration each) {
        state.change(() -> state.delayNanos = each.toNanos());
    }

    /** Forwards each further request when the schedule has served it. */
    void limitRequests(RequestRate rate) {
        state.change(() -> state.rate = rate);
    }

    /** Discards all traffic on the existing connections without closing them. New connections work. */
    public void dropConnections() {
        state.change(() -> state.connections.forEach(LinkConnection::drop));
    }

    /** Forwards delayed requests, and holds back those that the gate does not admit until {@link #deliver()}. */
    void holdRequestsAt(RequestGate gate) {
        state.change(() -> {
            state.beginDelay();
            state.gate = gate;
            state.connections.forEach(LinkConnection::releaseDelayedRequests);
        });
    }

    /** Forwards the next request, and drops all later data from the server on that connection. */
    public void dropNextReply() {
        state.change(() -> state.dropNextReply = true);
    }

    /**
     * Holds back the next request, and all later data on its connection, until {@link #deliver()}, even if the client
     * closes the connection.
     */
    public void delayNextRequest() {
        state.change(() -> {
            state.beginDelay();
            state.delayNextRequest = true;
        });
    }

    /**
     * Forwards delayed requests, and waits up to five seconds until they are sent. Returns at once during {@link
     * #hold()}.
     */
    public void deliver() {
        state.change(() -> {
            state.delayNextRequest = false;
            state.gate = null;
            state.delivered = true;
            state.connections.forEach(LinkConnection::releaseDelayedRequests);
        });
        state.locked(() -> {
            long left = TimeUnit.SECONDS.toNanos(5);
            try {
                while (left > 0
                        && !state.partitioned
                        && state.connections.stream().anyMatch(LinkConnection::hasQueuedRequests)) {
                    left = state.sent.awaitNanos(left);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
    }

    /** Returns the number of open client connections. */
    public int connections() {
        return (int) state.read(() -> state.connections.stream()
                .filter(LinkConnection::isClientConnected)
                .count());
    }

    /** Returns the number of response bytes dropped, which proves that the fault occurred. */
    public long droppedBytes() {
        return state.read(() -> state.droppedBytes);
    }

    /** Returns the number of request bytes delayed. */
    public long delayedBytes() {
        return state.read(() -> state.delayedBytes);
    }

    /** Describes the first requests that the latest delay held back, without secrets. */
    List<String> heldRequests() {
        List<byte[]> requests = new ArrayList<>();
        state.locked(() -> requests.addAll(state.heldRequests));
        return requests.stream().map(RequestText::of).toList();
    }

    @Override
    public void close() {
        state.change(() -> {
            state.closed = true;
            List.copyOf(state.connections).forEach(LinkConnection::reset);
        });
        try {
            listener.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void accept() {
        while (true) {
            Socket client;
            try {
                client = listener.accept();
            } catch (IOException e) {
                return;
            }
            LinkConnection connection = new LinkConnection(state, target, client);
            if (admit(connection)) {
                LinkConnection.startThread("open", connection::open);
            }
        }
    }

    private boolean admit(LinkConnection connection) {
        state.lock.lock();
        try {
            if (state.cut || state.closed) {
                connection.reset();
                return false;
            }
            return state.connections.add(connection);
        } finally {
            state.lock.unlock();
        }
    }
}
