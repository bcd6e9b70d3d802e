package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * A TCP proxy that adds 1 ms to each round trip, by delaying the requests. It runs in another process, so that it counts
 * towards neither the clients' CPU time nor their compiler's. One thread reads all connections. Another sends the delayed
 * requests, because a selector's timeout has a resolution of 1 ms.
 */
public final class NetworkDelay {
    private static final long ROUND_TRIP_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** A running proxy, with an address for each server. */
    record Proxy(Process process, List<InetSocketAddress> addresses) {}

    private record Direction(SocketChannel to, boolean delayed) {}

    private record Chunk(SocketChannel to, ByteBuffer bytes, boolean last, long dueNanos) {}

    private final Selector selector = Selector.open();
    private final ByteBuffer buffer = ByteBuffer.allocateDirect(1 << 16);
    private final BlockingQueue<Chunk> requests = new LinkedBlockingQueue<>();

    private NetworkDelay() throws IOException {}

    static Proxy start(List<InetSocketAddress> servers) throws IOException {
        List<String> hosts = servers.stream().map(LockOptions::show).toList();
        Process process = ChildJvm.start(NetworkDelay.class, hosts, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC");
        List<InetSocketAddress> addresses = new ArrayList<>();
        for (String host : hosts) {
            String port = process.inputReader(StandardCharsets.UTF_8).readLine();
            if (port == null) {
                throw new IOException("The proxy for " + host + " did not start; its error is above");
            }
            addresses.add(new InetSocketAddress(InetAddress.getLoopbackAddress(), Integer.parseInt(port)));
        }
        return new Proxy(process, addresses);
    }

    /** Runs the child process. Prints a port for each server, and forwards until its input ends. */
    public static void main(String[] args) throws Exception {
        NetworkDelay proxy = new NetworkDelay();
        for (String host : ChildJvm.arguments()) {
            System.out.println(
                    proxy.listenFor(LockOptions.parse("tcp://" + host).hosts(0).get(0)));
        }
        CompletableFuture.anyOf(
                        Threads.start(proxy::readConnections),
                        Threads.start(proxy::sendRequests),
                        Threads.start(() -> System.in.transferTo(OutputStream.nullOutputStream())))
                .join();
    }

    private int listenFor(InetSocketAddress server) throws IOException {
        InetSocketAddress resolved = new InetSocketAddress(server.getHostString(), server.getPort());
        ServerSocketChannel listener =
                ServerSocketChannel.open().bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 1024);
        listener.configureBlocking(false).register(selector, SelectionKey.OP_ACCEPT, resolved);
        return listener.socket().getLocalPort();
    }

    private void readConnections() throws IOException {
        while (true) {
            selector.select();
            for (SelectionKey key : selector.selectedKeys()) {
                if (key.channel() instanceof ServerSocketChannel listener) {
                    connect(listener.accept(), (InetSocketAddress) key.attachment());
                } else {
                    forward((SocketChannel) key.channel(), (Direction) key.attachment());
                }
            }
            selector.selectedKeys().clear();
        }
    }

    private void connect(SocketChannel client, InetSocketAddress address) throws IOException {
        try {
            SocketChannel server = SocketChannel.open(address);
            register(client, new Direction(server, true));
            register(server, new Direction(client, false));
        } catch (IOException refused) {
            client.close();
        }
    }

    private void register(SocketChannel from, Direction direction) throws IOException {
        from.setOption(StandardSocketOptions.TCP_NODELAY, true);
        from.configureBlocking(false).register(selector, SelectionKey.OP_READ, direction);
    }

    private void forward(SocketChannel from, Direction direction) throws IOException {
        try {
            if (from.read(buffer.clear()) < 0) {
                from.close();
            }
        } catch (IOException reset) {
            from.close();
        }
        ByteBuffer bytes =
                ByteBuffer.allocate(buffer.position()).put(buffer.flip()).flip();
        Chunk chunk = new Chunk(direction.to, bytes, !from.isOpen(), System.nanoTime() + ROUND_TRIP_NANOS);
        if (direction.delayed) {
            requests.add(chunk);
        } else {
            send(chunk);
        }
    }

    private void sendRequests() throws InterruptedException {
        while (true) {
            Chunk chunk = requests.take();
            Threads.sleepUntil(chunk.dueNanos);
            send(chunk);
        }
    }

    /** Spins while the socket's buffer is full, which the small messages of locks do not cause. */
    private static void send(Chunk chunk) {
        try {
            while (chunk.bytes.hasRemaining()) {
                chunk.to.write(chunk.bytes);
            }
            if (chunk.last) {
                chunk.to.close();
            }
        } catch (IOException closed) {
            // The read of the same channel fails too, and closes both connections.
        }
    }
}
