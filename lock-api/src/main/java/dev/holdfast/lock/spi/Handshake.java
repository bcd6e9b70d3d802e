package dev.holdfast.lock.spi;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;

/** Implements {@link Tls#greet}: tests a TLS connection to each server in order to report why it fails. */
final class Handshake {
    private static final String TIMED_OUT = "timed out without a response";
    private static final int MAX_ATTEMPTS = 3;

    private final Tls tls;
    private final byte[] greeting;
    private final List<String> protocols;
    private final TimeSource time;
    private final long deadline;

    Handshake(Tls tls, byte[] greeting, List<String> protocols, TimeSource time, long deadline) {
        this.tls = tls;
        this.greeting = greeting;
        this.protocols = protocols;
        this.time = time;
        this.deadline = deadline;
    }

    /** Connects to all servers in parallel, and throws unless at least one responds. */
    void require(List<InetSocketAddress> servers) throws BackendException, InterruptedException {
        CompletableFuture<Void> done = new CompletableFuture<>();
        List<CompletableFuture<Void>> greetings = new ArrayList<>();
        for (InetSocketAddress server : servers) {
            CompletableFuture<Void> greeted = new CompletableFuture<>();
            greetings.add(greeted);
            time.execute(() -> {
                try {
                    greet(server);
                    done.complete(null);
                    greeted.complete(null);
                } catch (IOException e) {
                    greeted.completeExceptionally(e);
                }
            });
        }
        CompletableFuture<Void> all = CompletableFuture.allOf(greetings.toArray(CompletableFuture<?>[]::new));
        var unused = time.awaitAny(deadline, done, all);
        if (!done.isDone()) {
            throw failure(servers, greetings);
        }
    }

    private static BackendException failure(List<InetSocketAddress> servers, List<CompletableFuture<Void>> greetings) {
        Map<String, String> nodes = new TreeMap<>();
        Throwable cause = null;
        for (int i = 0; i < servers.size(); i++) {
            Throwable error = greetings.get(i).handle((ok, e) -> e).getNow(new SocketTimeoutException(TIMED_OUT));
            nodes.put(LockOptions.show(servers.get(i)), String.valueOf(error.getMessage()));
            if (cause == null || error instanceof SSLException) {
                cause = error;
            }
        }
        boolean refused = cause instanceof SSLException;
        return new BackendException(
                refused ? Kind.REFUSED : Kind.UNAVAILABLE,
                "no TLS connection: " + nodes + (refused ? "; check tls-ca, tls-cert and tls-key" : ""),
                cause,
                nodes);
    }

    private void greet(InetSocketAddress server) throws IOException {
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            if (responds(server)) {
                return;
            }
        }
        throw new SSLException("the server closes every connection before responding");
    }

    private boolean responds(InetSocketAddress server) throws IOException {
        try (Socket plain = new Socket()) {
            plain.connect(new InetSocketAddress(server.getHostString(), server.getPort()), remainingMillis());
            plain.setSoTimeout(remainingMillis());
            return responds(plain, server.getHostString(), server.getPort());
        } catch (SocketTimeoutException e) {
            throw new SocketTimeoutException(TIMED_OUT);
        }
    }

    /**
     * Returns false if the connection broke. A server's TLS alert is lost when the server closes the connection with
     * unread input, so the caller tries again.
     */
    private boolean responds(Socket plain, String host, int port) throws IOException {
        try (SSLSocket secured = (SSLSocket) tls.context().getSocketFactory().createSocket(plain, host, port, true)) {
            SSLParameters parameters = secured.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm(tls.verifiesHost() ? "HTTPS" : null);
            parameters.setApplicationProtocols(protocols.toArray(String[]::new));
            secured.setSSLParameters(parameters);
            secured.startHandshake();
            secured.setSoTimeout(remainingMillis());
            secured.getOutputStream().write(greeting);
            // With TLS 1.3, a server reports a missing client certificate only at this point.
            return secured.getInputStream().read() >= 0;
        } catch (SocketException e) {
            return false;
        } catch (SSLException e) {
            if (e.getCause() instanceof EOFException) {
                return false;
            }
            throw e;
        }
    }

    private int remainingMillis() throws SocketTimeoutException {
        long millis = Duration.ofNanos(deadline - time.nanoTime()).toMillis();
        if (millis <= 0) {
            throw new SocketTimeoutException(TIMED_OUT);
        }
        return (int) Math.min(millis, Integer.MAX_VALUE);
    }
}
