package dev.holdfast.lock.testing;

import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Servers;

/** Starts single database servers with default settings. Closing the node removes the server. */
public final class SqlServers {
    private SqlServers() {}

    public static Node postgres(String password) {
        return Servers.postgres(password).nodes().get(0);
    }

    public static Node mysql(String rootPassword, String database) {
        return Servers.mysql(rootPassword, database).nodes().get(0);
    }

    public static Node mariaDb(String rootPassword, String database) {
        String image = System.getProperty(Node.IMAGE_PROPERTY + "mariadb", "mariadb:10.11");
        return Servers.mysql(rootPassword, database, container -> container.setDockerImageName(image))
                .nodes()
                .get(0);
    }
}
