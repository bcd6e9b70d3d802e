package dev.holdfast.lock.bench.verdicts;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicReference;

/** A TCP proxy that delays one request, and the rest of its connection. It shares no code with the TCK's proxy. */
final class DelayingProxy implements AutoCloseable {
    private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Socket> sockets = new CopyOnWriteArrayList<>();
    private final AtomicReference<String> pattern = new AtomicReference<>();
    private final CountDownLatch held = new CountDownLatch(1);
    private final CountDownLatch delivery = new CountDownLatch(1);
    private final CountDownLatch response = new CountDownLatch(1);
    private volatile boolean dropsResponse;
    private volatile boolean silent;
    private volatile Socket delayedClient;
    private volatile Socket delayedServer;

    DelayingProxy(InetSocketAddress target) throws IOException {
        start(() -> {
            while (true) {
                Socket client = listener.accept();
                Socket server = new Socket(target.getHostString(), target.getPort());
                sockets.addAll(List.of(client, server));
                start(() -> copy(client, server, true));
                start(() -> copy(server, client, false));
            }
        });
    }

    /** Runs a task, which ends with an exception when one of its sockets is closed. */
    private void start(Callable<?> task) {
        var unused = threads.submit(task);
    }

    private Void copy(Socket from, Socket to, boolean requests) throws IOException, InterruptedException {
        byte[] buffer = new byte[65536];
        for (int length; (length = from.getInputStream().read(buffer)) > 0; ) {
            String text = pattern.get();
            if (requests
                    && text != null
                    && new String(buffer, 0, length, ISO_8859_1).contains(text)
                    && pattern.compareAndSet(text, null)) {
                delayedClient = from;
                delayedServer = to;
                held.countDown();
                delivery.await();
            }
            if (from.equals(delayedServer) && delivery.getCount() == 0) {
                response.countDown();
            }
            if (!dropsResponse || !from.equals(delayedServer)) {
                to.getOutputStream().write(buffer, 0, length);
            }
        }
        if (!silent) {
            to.shutdownOutput();
        }
        return null;
    }

    InetSocketAddress address() {
        return new InetSocketAddress(listener.getInetAddress().getHostAddress(), listener.getLocalPort());
    }

    /** Delays the next request that contains the text. */
    void delay(String text) {
        pattern.set(text);
    }

    void awaitDelayedRequest() throws InterruptedException {
        held.await();
    }

    /** Closes the client's side of the delayed connection. The request stays on its way. */
    void disconnectClient() throws IOException {
        delayedClient.close();
    }

    /** Closes the server's side of the delayed connection, without telling the client. */
    void disconnectServer() throws IOException {
        // The server answers the end of the stream with an error.
        dropsResponse = true;
        delayedServer.close();
    }

    /** Stops passing on the end of a connection and accepting new ones, like a host that has lost power. */
    void hideDisconnects() throws IOException {
        listener.close();
        silent = true;
    }

    /** Forwards the delayed request, and waits for the server's response. */
    void deliver() throws InterruptedException {
        delivery.countDown();
        response.await();
    }

    /** Forwards the delayed request, and discards all further responses on its connection. */
    void deliverAndDropResponse() throws InterruptedException {
        dropsResponse = true;
        deliver();
    }

    @Override
    public void close() throws IOException {
        listener.close();
        threads.shutdownNow();
        for (Socket socket : sockets) {
            socket.close();
        }
    }
}
