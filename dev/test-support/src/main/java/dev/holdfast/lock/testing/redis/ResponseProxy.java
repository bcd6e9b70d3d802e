package dev.holdfast.lock.testing.redis;

import dev.holdfast.lock.testing.Background;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/** A proxy to one Redis server that can delay responses, or pass them to the wrong requests. */
public final class ResponseProxy implements AutoCloseable {
    /** Sees each response before the client does, and may block. */
    public interface Inspector {
        void inspect(String response) throws Exception;
    }

    private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final List<AtomicInteger> lags = new CopyOnWriteArrayList<>();
    private final Inspector inspector;

    public ResponseProxy(InetSocketAddress server) throws IOException {
        this(server, response -> {});
    }

    public ResponseProxy(InetSocketAddress server, Inspector inspector) throws IOException {
        this.inspector = inspector;
        var unused = Background.start(() -> {
            while (true) {
                Socket client = listener.accept();
                var unusedSession = Background.start(() -> serve(client, server));
            }
        });
    }

    public InetSocketAddress address() {
        return InetSocketAddress.createUnresolved("127.0.0.1", listener.getLocalPort());
    }

    /** Gives each further request on the open connections the response to the request this many places before it. */
    public void shiftOpenConnections(int places) {
        lags.forEach(lag -> lag.set(places));
    }

    private Void serve(Socket client, InetSocketAddress address) throws Exception {
        AtomicInteger lag = new AtomicInteger();
        lags.add(lag);
        try (client;
                Socket server = new Socket(address.getHostString(), address.getPort())) {
            var unused = Background.start(() -> {
                try (server) {
                    return client.getInputStream().transferTo(server.getOutputStream());
                }
            });
            InputStream in = new BufferedInputStream(server.getInputStream());
            List<String> responses = new ArrayList<>();
            while (true) {
                String response = read(in, new ArrayList<>());
                inspector.inspect(response);
                responses.add(response);
                String passed = responses.get(Math.max(0, responses.size() - 1 - lag.get()));
                client.getOutputStream().write(passed.getBytes(StandardCharsets.ISO_8859_1));
            }
        }
    }

    /** Returns one RESP2 or RESP3 value as it was sent, and collects its bulk strings. */
    public static String read(InputStream in, List<String> strings) throws IOException {
        StringBuilder value = new StringBuilder();
        for (int next = 0; next != '\n'; value.append((char) next)) {
            next = in.read();
            if (next < 0) {
                throw new EOFException();
            }
        }
        char type = value.charAt(0);
        boolean isText = type == '$' || type == '=';
        int size = isText || "*%>~".indexOf(type) >= 0
                ? Integer.parseInt(value.substring(1).strip())
                : -1;
        if (isText && size >= 0) {
            String text = new String(in.readNBytes(size + 2), StandardCharsets.ISO_8859_1);
            strings.add(text.substring(0, size));
            value.append(text);
        }
        for (int i = 0; !isText && i < (type == '%' ? 2 * size : size); i++) {
            value.append(read(in, strings));
        }
        return value.toString();
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
