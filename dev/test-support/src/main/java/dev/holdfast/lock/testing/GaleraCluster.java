package dev.holdfast.lock.testing;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import org.testcontainers.containers.Network;
import org.testcontainers.images.builder.Transferable;

/**
 * Three MariaDB servers in a Galera cluster. A node {@linkplain Node#answers responds} while it is a synchronized member
 * of the primary component. Killed nodes rejoin when they restart; after a loss of the quorum, restart them in parallel.
 * Needs Connector/J on the class path.
 */
public final class GaleraCluster implements AutoCloseable {
    /**
     * Recovers a killed node's position, as MariaDB's systemd unit does. A new node other than the first skips the
     * image's initialization, because it receives its data from the cluster.
     */
    private static final String START = """
            set -e
            if [ -e /var/lib/mysql/grastate.dat ]; then
              set -- --wsrep-start-position="$(mariadbd --user=mysql --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: //p')"
            elif [ "$1" = 1 ]; then
              set -- --wsrep-new-cluster
            else
              set --
              mkdir -p /var/lib/mysql/mysql
            fi
            exec docker-entrypoint.sh mariadbd "$@"
            """;

    /** The cluster evicts a silent node after 3 s instead of 5 s. Small files keep a state transfer short. */
    private static final String SETTINGS = """
            [mysqld]
            wsrep-on=ON
            wsrep-provider=/usr/lib/galera/libgalera_smm.so
            wsrep-provider-options="gcache.size=32M;evs.suspect_timeout=PT3S;evs.keepalive_period=PT0.5S;pc.wait_prim_timeout=PT2M"
            wsrep-cluster-address=gcomm://galera-1,galera-2,galera-3
            binlog-format=ROW
            innodb-autoinc-lock-mode=2
            innodb-log-file-size=8M
            max-connections=1000
            """;

    private final Network network = Network.newNetwork();
    private final String rootPassword;
    private final String database;
    private final List<Node> nodes;

    private GaleraCluster(String rootPassword, String database) {
        this.rootPassword = rootPassword;
        this.database = database;
        nodes = List.of(node(1), node(2), node(3));
    }

    /** Starts a cluster with an empty database, and waits until all nodes have joined. */
    public static GaleraCluster start(String rootPassword, String database) throws Exception {
        GaleraCluster cluster = new GaleraCluster(rootPassword, database);
        try {
            cluster.nodes.get(0).start();
            Node.startTogether(cluster.nodes);
            cluster.awaitAllNodes();
            return cluster;
        } catch (Exception | Error e) {
            try (cluster) {
                throw e;
            }
        }
    }

    public List<Node> nodes() {
        return nodes;
    }

    /** Waits until all nodes respond. The donor of a state transfer can be ready later than the node that joined. */
    public void awaitAllNodes() throws Exception {
        Wait.until("all Galera nodes are synchronized", () -> nodes.stream().allMatch(this::seesAllNodes));
    }

    /** A node that was paused reports its old state at first, but the others have evicted it. */
    private boolean seesAllNodes(Node node) {
        try {
            return status(node, "wsrep_cluster_size").equals("3") && node.answers();
        } catch (SQLException unavailable) {
            return false;
        }
    }

    /** Returns a status variable of a node, such as {@code wsrep_cluster_size}. */
    public String status(Node node, String variable) throws SQLException {
        return status(node.published(), variable);
    }

    private String status(InetSocketAddress address, String variable) throws SQLException {
        String url = "jdbc:mysql://" + LockOptions.show(address)
                + "/?sslMode=DISABLED&connectTimeout=1000&socketTimeout=1000";
        try (Connection connection = DriverManager.getConnection(url, "root", rootPassword);
                Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("SHOW GLOBAL STATUS LIKE '" + variable + "'")) {
            return row.next() ? row.getString(2) : "";
        }
    }

    private boolean isSynchronized(InetSocketAddress address) {
        try {
            return status(address, "wsrep_local_state_comment").equals("Synced");
        } catch (SQLException unavailable) {
            return false;
        }
    }

    private Node node(int id) {
        String name = "galera-" + id;
        return Node.of(
                        "mariadb",
                        "mariadb:10.11",
                        3306,
                        this::isSynchronized,
                        container -> container
                                .withNetwork(network)
                                .withNetworkAliases(name)
                                .withEnv("MYSQL_ROOT_PASSWORD", rootPassword)
                                .withEnv("MYSQL_DATABASE", database)
                                .withCopyToContainer(Transferable.of(SETTINGS, 0644), "/etc/mysql/conf.d/galera.cnf")
                                .withCommand("sh", "-c", START, "start", Integer.toString(id)))
                .named(name);
    }

    @Override
    public void close() {
        try (network) {
            nodes.forEach(Node::close);
        }
    }
}
