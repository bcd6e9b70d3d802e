package dev.holdfast.lock.testing.redis;

import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/** A state in which a single Redis server rejects lock requests for a while. Commands are in the inline protocol. */
public enum TemporaryState {
    OOM("OOM", "CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0"),
    NOREPLICAS("NOREPLICAS", "CONFIG SET min-replicas-to-write 1", "CONFIG SET min-replicas-to-write 0"),
    MISCONF(
            "MISCONF",
            "CONFIG SET dir /proc\nCONFIG SET save \"3600 1\"\nBGSAVE",
            "CONFIG SET save \"\"\nCONFIG SET dir /tmp"),
    BUSY("BUSY", "CONFIG SET lua-time-limit 10\nEVAL \"while true do end\" 0", "SCRIPT KILL"),
    /** The server handles other clients only after each block of this size, so every value is larger than a block. */
    LOADING(
            "LOADING",
            "CONFIG SET rdbcompression no\nCONFIG SET key-load-delay 10000\nDEBUG POPULATE 300 filler 1100\nDEBUG RELOAD",
            ""),
    MAX_CLIENTS(
            "max number of clients", "CONFIG SET maxclients 1\nCLIENT KILL TYPE normal", "CONFIG SET maxclients 1000"),
    /** The primary is a closed port of the server itself. */
    READONLY("replica", "REPLICAOF 127.0.0.1 1", "REPLICAOF NO ONE"),
    MASTERDOWN(
            "MASTERDOWN|replica",
            "CONFIG SET replica-serve-stale-data no\nREPLICAOF 127.0.0.1 1",
            "REPLICAOF NO ONE\nCONFIG SET replica-serve-stale-data yes");

    private final String message;
    private final String begin;
    private final String end;

    TemporaryState(String message, String begin, String end) {
        this.message = message;
        this.begin = begin;
        this.end = end;
    }

    /** Returns the command-line options that Redis 7 and newer need. Older servers cannot be put into LOADING. */
    public static String[] serverOptions() {
        return ("--dir /tmp --enable-debug-command yes --enable-protected-configs yes"
                        + " --loading-process-events-interval-bytes 1024")
                .split(" ", -1);
    }

    /** Returns a regular expression for a failure's message in this state. */
    public String messagePattern() {
        return "(?s).*(" + message + ").*";
    }

    /**
     * Puts a server into this state until the result is closed. LOADING ends by itself after three seconds.
     *
     * @param disconnect whether the clients must connect and log in again during the state
     */
    public AutoCloseable begin(InetSocketAddress server, boolean disconnect) throws Exception {
        Socket connection = new Socket(server.getHostString(), server.getPort());
        send(connection, (disconnect ? "CLIENT KILL TYPE normal\n" : "") + begin);
        Wait.until("the server is in state " + this, () -> !acceptsWrites(server));
        return () -> {
            try (connection) {
                if (this == BUSY) {
                    Resp.call(server, 5000, end.split(" ", -1));
                } else {
                    send(connection, end);
                }
                Wait.until("the server has left state " + this, () -> acceptsWrites(server));
            }
        };
    }

    private static void send(Socket connection, String commands) throws IOException {
        connection.getOutputStream().write((commands + "\n").getBytes(StandardCharsets.US_ASCII));
    }

    private static boolean acceptsWrites(InetSocketAddress server) {
        try {
            return Resp.call(server, 5000, "SET", "writable", "1", "PX", "1").equals("OK");
        } catch (IOException | IllegalStateException e) {
            return false;
        }
    }
}
