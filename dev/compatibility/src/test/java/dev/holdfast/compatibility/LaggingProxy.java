package dev.holdfast.compatibility;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.HexFormat;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;

/** Delays the requests that mention a lock, as replication lag does. Logins stay quick. */
final class LaggingProxy implements AutoCloseable {
    private final ServerSocket listener = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final AtomicInteger delayed = new AtomicInteger();
    private final String lock;
    private volatile Duration lag = Duration.ZERO;

    LaggingProxy(InetSocketAddress server, String lock) throws IOException {
        this.lock = lock;
        var unused = threads.submit(() -> {
            while (true) {
                Socket client = listener.accept();
                Socket upstream = new Socket(server.getHostString(), server.getPort());
                threads.execute(() -> forward(client, upstream, true));
                threads.execute(() -> forward(upstream, client, false));
            }
        });
    }

    private void forward(Socket from, Socket to, boolean requests) {
        byte[] buffer = new byte[65536];
        try (from;
                to) {
            for (int length; (length = from.getInputStream().read(buffer)) >= 0; ) {
                if (requests && !lag.isZero() && mentionsLock(new String(buffer, 0, length, ISO_8859_1))) {
                    delayed.incrementAndGet();
                    Wait.pass(lag);
                }
                to.getOutputStream().write(buffer, 0, length);
            }
        } catch (IOException | InterruptedException closed) {
            // Closing both sockets passes the end of the connection on.
        }
    }

    private boolean mentionsLock(String request) {
        return request.contains(lock) || request.contains(HexFormat.of().formatHex(lock.getBytes(ISO_8859_1)));
    }

    String address() {
        return "localhost:" + listener.getLocalPort();
    }

    void lag(Duration each) {
        lag = each;
    }

    int delayedRequests() {
        return delayed.get();
    }

    @Override
    public void close() throws IOException {
        listener.close();
        threads.shutdownNow();
    }
}
