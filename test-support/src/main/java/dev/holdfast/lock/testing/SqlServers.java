package dev.holdfast.lock.testing;

import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/** Creates database servers with default settings, without starting them. */
public final class SqlServers {
    /** PostgreSQL's startup message: its length, the protocol version 3.0, and the user. */
    private static final String STARTUP = "\0\0\0\27" + "\0\3\0\0" + "user\0postgres\0\0";

    private SqlServers() {}

    /** Returns a server with the user and database {@code postgres}. It is ready once it asks for a password. */
    public static Node postgres(String password) {
        return Node.of(
                "postgres",
                "postgres:17",
                5432,
                Ready.answering(STARTUP, "R"),
                container -> container.withEnv("POSTGRES_PASSWORD", password));
    }

    public static Node mysql(String rootPassword, String database) {
        return mysqlLike("mysql", "mysql:8.4", rootPassword, database);
    }

    public static Node mariaDb(String rootPassword, String database) {
        return mysqlLike("mariadb", "mariadb:10.11", rootPassword, database);
    }

    private static Node mysqlLike(String name, String image, String rootPassword, String database) {
        return Node.of(
                name,
                image,
                3306,
                SqlServers::sendsMySqlHandshake,
                container ->
                        container.withEnv("MYSQL_ROOT_PASSWORD", rootPassword).withEnv("MYSQL_DATABASE", database));
    }

    /** Returns whether the server sends its handshake. One that is starting, or full, sends an error. */
    public static boolean sendsMySqlHandshake(InetSocketAddress address) throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(address, 500);
            socket.setSoTimeout(1000);
            byte[] packet = socket.getInputStream().readNBytes(5);
            return packet.length == 5 && packet[4] == 10;
        }
    }
}
