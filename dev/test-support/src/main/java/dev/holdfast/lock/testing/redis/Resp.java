package dev.holdfast.lock.testing.redis;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Sends one command over a new connection, so that tests of one client library can run without another. */
final class Resp {
    private Resp() {}

    /**
     * Returns the response as a string or a list. An integer is its decimal text, and null is an empty string.
     *
     * @throws IllegalStateException for an error response
     */
    static Object call(InetSocketAddress server, int timeoutMillis, String... command) throws IOException {
        StringBuilder request = new StringBuilder("*" + command.length + "\r\n");
        for (String word : command) {
            request.append("$" + word.getBytes(StandardCharsets.UTF_8).length + "\r\n" + word + "\r\n");
        }
        try (Socket socket = new Socket()) {
            socket.connect(server, timeoutMillis);
            socket.setSoTimeout(timeoutMillis);
            socket.getOutputStream().write(request.toString().getBytes(StandardCharsets.UTF_8));
            return read(new BufferedInputStream(socket.getInputStream()));
        }
    }

    private static Object read(InputStream in) throws IOException {
        String line = readLine(in);
        String value = line.substring(1);
        return switch (line.charAt(0)) {
            case '-' -> throw new IllegalStateException(value);
            case '$' -> readBulk(in, Integer.parseInt(value));
            case '*' -> readList(in, Integer.parseInt(value));
            default -> value;
        };
    }

    private static String readBulk(InputStream in, int length) throws IOException {
        return length < 0 ? "" : new String(in.readNBytes(length + 2), 0, length, StandardCharsets.UTF_8);
    }

    private static List<Object> readList(InputStream in, int size) throws IOException {
        List<Object> elements = new ArrayList<>();
        while (elements.size() < size) {
            elements.add(read(in));
        }
        return elements;
    }

    private static String readLine(InputStream in) throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int next; (next = in.read()) != '\n'; line.write(next)) {
            if (next < 0) {
                throw new EOFException("The server closed the connection");
            }
        }
        return line.toString(StandardCharsets.UTF_8).stripTrailing();
    }
}
