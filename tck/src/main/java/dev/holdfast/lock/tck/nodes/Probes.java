package dev.holdfast.lock.tck.nodes;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.testcontainers.containers.Container;
import org.testcontainers.containers.GenericContainer;

/** Queries the servers of {@link Servers} without their client libraries. */
final class Probes {
    /** Sends the startup message (length, protocol version 3.0, user), and expects an authentication request. */
    static final Ready POSTGRES = Ready.answering("\0\0\0\27" + "\0\3\0\0" + "user\0postgres\0\0", "R");

    /** Matches the response to TIME: seconds and microseconds. */
    private static final Pattern REDIS_TIME = Pattern.compile("\\*2\r\n\\$\\d+\r\n(\\d+)\r\n\\$\\d+\r\n(\\d+)\r\n");

    private static final int TIMEOUT_MILLIS = 1000;
    /** Longer than the timeout of a probe, because no caller repeats a failed reading. */
    private static final int CLOCK_TIMEOUT_MILLIS = 5000;

    private Probes() {}

    /** Returns a probe that looks for a matching line in the response. The server must close the connection. */
    static Ready matching(String request, String linePattern) {
        Pattern line = Pattern.compile(linePattern);
        return address -> exchange(address, request, TIMEOUT_MILLIS).lines().anyMatch(line.asMatchPredicate());
    }

    /** Returns the AUTH request for a server with this command line, or an empty string if it has no password. */
    static String redisLogin(List<String> command) {
        int index = command.lastIndexOf("--requirepass") + 1;
        String password = index > 0 && index < command.size() ? command.get(index) : "";
        return password.isEmpty()
                ? ""
                : "*2\r\n$4\r\nAUTH\r\n$" + password.getBytes(UTF_8).length + "\r\n" + password + "\r\n";
    }

    static Ready redis(String login) {
        return Ready.answering(login + "PING\r\n", login.isEmpty() ? "+PONG" : "+OK\r\n+PONG");
    }

    static Node.ServerClock redisClock(String login) {
        return address -> {
            String response = exchange(address, login + "TIME\r\nQUIT\r\n", CLOCK_TIMEOUT_MILLIS);
            Matcher time = REDIS_TIME.matcher(response);
            if (!time.find()) {
                throw new IOException("cannot read the clock of Redis at " + address + ": " + response.strip());
            }
            return Long.parseLong(time.group(1)) * 1000 + Long.parseLong(time.group(2)) / 1000;
        };
    }

    /** Returns whether the server sends its handshake. A server that is starting, or full, sends an error. */
    static boolean sendsMySqlHandshake(InetSocketAddress address) throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(address, TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            byte[] packet = socket.getInputStream().readNBytes(5);
            return packet.length == 5 && packet[4] == 10;
        }
    }

    /** Returns the server's time in milliseconds. Uses the image's psql, because a login from outside needs SCRAM. */
    static long postgresTime(GenericContainer<?> container) throws IOException {
        String user = container.getEnvMap().getOrDefault("POSTGRES_USER", "postgres");
        try {
            Container.ExecResult psql = container.execInContainer(
                    "psql", "-wAt", "-c", "SELECT (extract(epoch FROM now()) * 1000)::bigint", "postgres", user);
            if (psql.getExitCode() != 0) {
                throw new IOException("cannot read the clock of PostgreSQL: " + psql.getStderr() + psql.getStdout());
            }
            return Long.parseLong(psql.getStdout().strip());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("Interrupted while reading the clock of PostgreSQL");
        }
    }

    private static String exchange(InetSocketAddress address, String request, int timeoutMillis) throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(address, timeoutMillis);
            socket.setSoTimeout(timeoutMillis);
            socket.getOutputStream().write(request.getBytes(UTF_8));
            return new String(socket.getInputStream().readAllBytes(), UTF_8);
        }
    }
}
