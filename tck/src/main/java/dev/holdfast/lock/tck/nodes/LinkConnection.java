package dev.holdfast.lock.tck.nodes;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.locks.Condition;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Forwards one client connection of a {@link Link}, applying the link's faults. Each direction has a thread that reads
 * and forwards, and a second thread that is started once data has to be queued.
 */
final class LinkConnection {
    private static final int CONNECT_MILLIS = 2000;

    private final LinkState state;
    private final Supplier<InetSocketAddress> target;
    private final Socket client;
    private final Socket server = new Socket();
    private final Flow upstream;
    private final Flow downstream;

    // Guarded by the lock.
    private boolean delayingRequests;
    private boolean droppingResponses;
    private boolean dropped;
    private boolean clientClosed;
    private boolean closed;
    private int endedFlows;

    LinkConnection(LinkState state, Supplier<InetSocketAddress> target, Socket client) {
        this.state = state;
        this.target = target;
        this.client = client;
        upstream = new Flow(client, server);
        downstream = new Flow(server, client);
    }

    void open() {
        try {
            client.setTcpNoDelay(true);
            server.setTcpNoDelay(true);
            if (!awaitNotPartitioned()) {
                return;
            }
            server.connect(target.get(), CONNECT_MILLIS);
        } catch (IOException | RuntimeException e) {
            state.locked(this::reset);
            return;
        }
        startThread("down", () -> read(downstream));
        read(upstream);
    }

    private boolean awaitNotPartitioned() {
        state.lock.lock();
        try {
            while (state.partitioned && !closed) {
                state.changed.awaitUninterruptibly();
            }
            return !closed;
        } finally {
            state.lock.unlock();
        }
    }

    /** Called with the lock held. */
    void wake() {
        upstream.changed.signalAll();
        downstream.changed.signalAll();
    }

    private void read(Flow flow) {
        byte[] buffer = new byte[16 * 1024];
        boolean more = true;
        while (more) {
            int count;
            try {
                count = flow.from.getInputStream().read(buffer);
            } catch (IOException e) {
                count = -1;
            }
            more = count >= 0;
            int length = Math.max(0, count);
            int passing = flow == upstream ? admit(buffer, length) : length;
            if (passing > 0 && passing < length) {
                more = forward(flow, buffer, passing, false)
                        && forward(flow, Arrays.copyOfRange(buffer, passing, length), length - passing, true);
            } else if (!forward(flow, buffer, length, passing < length)) {
                more = false;
            }
        }
    }

    /** Counts a request at the gate, and returns how many of its bytes may pass. */
    private int admit(byte[] request, int length) {
        return (int) state.read(() -> {
            RequestGate gate = state.gate;
            if (gate == null) {
                return length;
            }
            if (length == 0) {
                // The end of the stream is no request, but must not pass a closed gate either.
                delayingRequests |= gate.isClosed();
                return 0;
            }
            int passing = gate.admit(length);
            if (passing < length) {
                state.recordHeld(request, length);
            }
            return passing;
        });
    }

    /** Sends, queues or drops the data. Returns false if nothing more can be sent. */
    private boolean forward(Flow flow, byte[] bytes, int count, boolean stoppedAtGate) {
        return !canForwardNow(flow, bytes, count, stoppedAtGate) || send(flow, bytes, count);
    }

    /** Returns whether the data can be forwarded immediately; otherwise queues or drops it. */
    private boolean canForwardNow(Flow flow, byte[] buffer, int count, boolean stoppedAtGate) {
        boolean needsSender;
        state.lock.lock();
        try {
            if (flow == upstream) {
                delayingRequests |= stoppedAtGate && state.gate != null;
                if (count == 0) {
                    clientClosed = true;
                }
                if (dropped) {
                    return false;
                }
                if (count > 0 && state.delayNextRequest) {
                    state.delayNextRequest = false;
                    delayingRequests = true;
                    state.recordHeld(buffer, count);
                } else if (count > 0 && state.dropNextReply) {
                    state.dropNextReply = false;
                    droppingResponses = true;
                }
                if (delayingRequests) {
                    state.delayedBytes += count;
                }
            } else if (droppingResponses) {
                state.droppedBytes += count;
                return false;
            }
            RequestRate rate = flow == upstream && count > 0 ? state.rate : null;
            if (flow.chunks.isEmpty() && state.delayNanos == 0 && rate == null && !isBlocked(flow)) {
                return true;
            }
            long servedAt = rate == null ? System.nanoTime() : rate.enqueue();
            flow.chunks.add(new Chunk(Arrays.copyOf(buffer, count), servedAt + state.delayNanos));
            flow.changed.signalAll();
            needsSender = !flow.hasSender;
            flow.hasSender = true;
        } finally {
            state.lock.unlock();
        }
        if (needsSender) {
            startThread("sender", () -> sendQueued(flow));
        }
        return false;
    }

    private boolean isBlocked(Flow flow) {
        return state.partitioned || (flow == upstream && delayingRequests);
    }

    private void sendQueued(Flow flow) {
        boolean more = true;
        while (more) {
            Chunk chunk = next(flow);
            if (chunk == null) {
                return;
            }
            more = send(flow, chunk.bytes, chunk.bytes.length);
            state.locked(() -> {
                flow.chunks.poll();
                state.sent.signalAll();
            });
        }
    }

    /**
     * Forwards the bytes, or the end of the stream if the count is 0. Returns false if nothing more can be sent.
     */
    private boolean send(Flow flow, byte[] bytes, int count) {
        try {
            if (count > 0) {
                flow.to.getOutputStream().write(bytes, 0, count);
                return true;
            }
            flow.to.shutdownOutput();
        } catch (IOException e) {
            // The receiver has closed. If that is the client, its queued requests must still be delivered.
            if (flow == upstream) {
                state.locked(this::reset);
                return false;
            }
        }
        if (count == 0) {
            state.locked(() -> {
                if (++endedFlows == 2 || flow == downstream) {
                    finish();
                }
            });
        }
        return count > 0;
    }

    /** Waits for the next chunk that is due, without removing it. Returns null once the connection is closed. */
    private @Nullable Chunk next(Flow flow) {
        state.lock.lock();
        try {
            while (!closed) {
                Chunk chunk = flow.chunks.peek();
                if (chunk == null || isBlocked(flow)) {
                    flow.changed.await();
                    continue;
                }
                long wait = chunk.dueAt - System.nanoTime();
                if (wait <= 0) {
                    return chunk;
                }
                flow.changed.awaitNanos(wait);
            }
            return null;
        } catch (InterruptedException e) {
            return null;
        } finally {
            state.lock.unlock();
        }
    }

    /** Closes both sockets gracefully. Called with the lock held. */
    private void finish() {
        close(false);
    }

    /** Closes so that both sides see a reset. Called with the lock held. */
    void reset() {
        close(true);
    }

    private void close(boolean reset) {
        closed = true;
        clientClosed = true;
        upstream.chunks.clear();
        downstream.chunks.clear();
        state.connections.remove(this);
        state.changed.signalAll();
        state.sent.signalAll();
        wake();
        for (Socket socket : List.of(client, server)) {
            try {
                if (reset && !socket.isClosed()) {
                    socket.setSoLinger(true, 0);
                }
            } catch (IOException e) {
                // The peer has already closed the socket.
            }
            try {
                socket.close();
            } catch (IOException e) {
                // The socket is unusable either way.
            }
        }
    }

    /**
     * Must be called without the lock. A busy JVM starts threads slowly, which would stall all connections of the link,
     * and their clients would then open even more.
     */
    static void startThread(String name, Runnable body) {
        Thread thread = new Thread(body, "link-" + name);
        thread.setDaemon(true);
        thread.start();
    }

    /** Forwards delayed requests. Called with the lock held. */
    void releaseDelayedRequests() {
        delayingRequests = false;
    }

    /** Discards all later data in both directions. Called with the lock held. */
    void drop() {
        dropped = true;
        droppingResponses = true;
    }

    /** Ends this connection's faults. Called with the lock held. */
    void heal() {
        delayingRequests = false;
        if (droppingResponses) {
            reset();
        }
    }

    /** Returns whether request data is still queued. Called with the lock held. */
    boolean hasQueuedRequests() {
        return !upstream.chunks.isEmpty();
    }

    /** Returns whether the client's side is still open. Called with the lock held. */
    boolean isClientConnected() {
        return !clientClosed;
    }

    /** Queued bytes; an empty array marks the end of the stream. */
    private static final class Chunk {
        final byte[] bytes;
        final long dueAt;

        Chunk(byte[] bytes, long dueAt) {
            this.bytes = bytes;
            this.dueAt = dueAt;
        }
    }

    /** One direction of the connection. */
    private final class Flow {
        final Socket from;
        final Socket to;

        // Guarded by the lock.
        final Deque<Chunk> chunks = new ArrayDeque<>();
        final Condition changed = state.lock.newCondition();
        boolean hasSender;

        Flow(Socket from, Socket to) {
            this.from = from;
            this.to = to;
        }
    }
}
