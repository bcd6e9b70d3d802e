package dev.holdfast.lock.mysql;

import com.mysql.cj.jdbc.MysqlDataSource;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.mysql.internal.named.NamedLayout;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Servers;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.testcontainers.images.builder.Transferable;

/** A MySQL or MariaDB server in a container, with an administrator's queries and actions. */
public final class TestServer implements AutoCloseable {
    static final String IMAGE = "mysql:8.4";
    public static final String SCHEMA = "app";
    public static final String PASSWORD = "s3cret-of-root";

    private static @Nullable TestServer shared;
    private static @Nullable TestServer second;

    private final Node node;
    private final String adminOptions;

    private TestServer(String image, Map<String, String> files, List<String> settings) {
        Servers servers = Servers.mysql(PASSWORD, SCHEMA, container -> {
            if (!image.equals(IMAGE)) {
                container.setDockerImageName(image);
            }
            container.withCommand(settings.toArray(String[]::new));
            files.forEach((path, text) -> container.withCopyToContainer(Transferable.of(text, 0644), path));
        });
        node = servers.nodes().get(0);
        adminOptions = "";
    }

    public TestServer(Node node) {
        this(node, "");
    }

    /** Wraps a running node, with further JDBC parameters for the administrator's connections. */
    public TestServer(Node node, String adminOptions) {
        this.node = node;
        this.adminOptions = adminOptions;
    }

    /** Starts a MySQL server whose wall clock can jump. */
    public static TestServer withClock(String... settings) {
        Node node = Node.of(
                "mysql",
                IMAGE,
                3306,
                TestServer::acceptsLogin,
                container -> container
                        .withEnv("MYSQL_ROOT_PASSWORD", PASSWORD)
                        .withEnv("MYSQL_DATABASE", SCHEMA)
                        .withCommand(command(settings).toArray(String[]::new)));
        return new TestServer(
                node.withClock(TestServer::readClock).withDisk("/var/lib/mysql").start());
    }

    private static boolean acceptsLogin(InetSocketAddress at) throws IOException {
        return readClock(at) > 0;
    }

    private static long readClock(InetSocketAddress at) throws IOException {
        try (Connection connection = dataSource(at, "&connectTimeout=2000&socketTimeout=2000")
                        .getConnection();
                Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("SELECT ROUND(1000 * UNIX_TIMESTAMP(NOW(3)))")) {
            row.next();
            return row.getLong(1);
        } catch (SQLException e) {
            throw new IOException(e);
        }
    }

    /** Starts a server with these command-line options. The binary log is off by default. */
    public static TestServer with(String... settings) {
        return of(IMAGE, settings);
    }

    public static TestServer of(String image, String... settings) {
        return new TestServer(image, Map.of(), command(settings));
    }

    public static TestServer mariaDb(String... settings) {
        List<String> command = new ArrayList<>(List.of("--skip-log-bin", "--innodb-log-file-size=8M"));
        command.addAll(List.of(settings));
        return new TestServer("mariadb:10.11", Map.of(), command);
    }

    public static TestServer withFiles(Map<String, String> files, String... settings) {
        return new TestServer(IMAGE, files, command(settings));
    }

    private static List<String> command(String... settings) {
        List<String> command = new ArrayList<>(List.of("--skip-log-bin", "--mysqlx=OFF"));
        command.addAll(List.of(settings));
        return command;
    }

    /** Returns a server for all tests that clean up after themselves. */
    public static TestServer shared() {
        TestServer server = shared;
        if (server == null) {
            server = with();
            shared = server;
        }
        return server;
    }

    /** Returns another shared server, for tests in which an address moves. */
    public static TestServer second() {
        TestServer server = second;
        if (server == null) {
            server = with();
            second = server;
        }
        return server;
    }

    /** Lets clients of both modes use the schema, if they state their mode. Discards the counters of named locks. */
    public void createLeaseTables() throws SQLException {
        run("DROP TABLE IF EXISTS holdfast_token");
        Clients.open(options().option("lease-table", "true")).close();
        resetCounters(0);
    }

    /** Starts the counters again at this value, as if they had never followed the clock. */
    public void resetCounters(long value) throws SQLException {
        run(NamedLayout.CREATE_TABLE, NamedLayout.INSERT_ROWS, "UPDATE holdfast_token SET token=" + value);
    }

    public Node node() {
        return node;
    }

    public InetSocketAddress address() {
        return node.published();
    }

    /** Returns the options of a client on named locks. */
    public LockOptions.Builder options() {
        return options(address());
    }

    public static LockOptions.Builder options(InetSocketAddress at) {
        return defaultOptions(at).option("lease-table", "false");
    }

    /** Returns the options of a client that states no mode. */
    public static LockOptions.Builder defaultOptions(InetSocketAddress at) {
        return LockOptions.builder("mysql")
                .host(at.getHostString(), at.getPort())
                .user("root")
                .password(PASSWORD)
                .path(SCHEMA);
    }

    public String namedLocksUri() {
        return uri() + "?lease-table=false";
    }

    public String uri() {
        return "mysql://root:" + PASSWORD + "@" + address().getHostString() + ":"
                + address().getPort() + "/" + SCHEMA;
    }

    /** Returns a JDBC URL with root's credentials and these further parameters. */
    public String jdbcUrl(String subprotocol, String parameters) {
        return "jdbc:" + subprotocol + "://" + LockOptions.show(address()) + "/" + SCHEMA + "?user=root&password="
                + PASSWORD + parameters;
    }

    /** Returns a data source such as an application would have. */
    public MysqlDataSource dataSource() {
        return dataSource(address(), "");
    }

    public static MysqlDataSource dataSource(InetSocketAddress at, String urlOptions) {
        MysqlDataSource source = new MysqlDataSource();
        source.setUrl("jdbc:mysql://" + at.getHostString() + ":" + at.getPort() + "/" + SCHEMA
                + "?sslMode=DISABLED&allowPublicKeyRetrieval=true" + urlOptions);
        source.setUser("root");
        source.setPassword(PASSWORD);
        return source;
    }

    public Connection admin() throws SQLException {
        return dataSource(address(), "&connectTimeout=5000&socketTimeout=20000" + adminOptions)
                .getConnection();
    }

    public void run(String... statements) throws SQLException {
        try (Connection admin = admin();
                Statement statement = admin.createStatement()) {
            for (String sql : statements) {
                statement.execute(sql);
            }
        }
    }

    /** Makes this server a replica, starting at the source's current position, and waits until it is connected. */
    public void replicateFrom(TestServer source) throws Exception {
        source.run(
                "CREATE USER replicator IDENTIFIED BY 'replicator'",
                "GRANT REPLICATION SLAVE ON *.* TO replicator",
                "RESET BINARY LOGS AND GTIDS");
        run(
                "CHANGE REPLICATION SOURCE TO SOURCE_HOST='"
                        + source.node.internalAddress().getHostString()
                        + "', SOURCE_USER='replicator', SOURCE_PASSWORD='replicator', GET_SOURCE_PUBLIC_KEY=1",
                "START REPLICA");
        Wait.until(
                "the replica is connected", () -> !source.query("SHOW REPLICAS").isEmpty());
    }

    /** Returns the first column of all rows. */
    public List<String> query(String query) throws SQLException {
        List<String> values = new ArrayList<>();
        try (Connection admin = admin();
                Statement statement = admin.createStatement();
                ResultSet rows = statement.executeQuery(query)) {
            while (rows.next()) {
                values.add(String.valueOf(rows.getString(1)));
            }
        }
        return values;
    }

    public String queryOne(String query) throws SQLException {
        return query(query).get(0);
    }

    public long queryNumber(String query) throws SQLException {
        return Long.parseLong(queryOne(query));
    }

    /** Runs a write, and returns whether the server has synced its log meanwhile. */
    public boolean syncsDuring(Callable<?> write) throws Exception {
        // MariaDB counts the syncs of its log together with those of its data files.
        String query = queryOne("SELECT VERSION()").contains("MariaDB")
                ? "SELECT VARIABLE_VALUE FROM information_schema.global_status WHERE VARIABLE_NAME='Innodb_data_fsyncs'"
                : "SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME='Innodb_os_log_fsyncs'";
        long before = queryNumber(query);
        write.call();
        return queryNumber(query) > before;
    }

    /** Returns the named lock of a lock in the default namespace. */
    public static String lock(String name) {
        return NamedLayout.namedLock(SCHEMA, name);
    }

    /** Returns the ID of the connection that holds a lock, or "null". */
    public String holder(String name) throws SQLException {
        return queryOne("SELECT IS_USED_LOCK('" + lock(name) + "')");
    }

    public boolean isFree(String name) throws SQLException {
        return holder(name).equals("null");
    }

    /** Kills the connection that holds a lock. */
    public void killHolder(String name) throws SQLException {
        String id = holder(name);
        if (id.equals("null")) {
            throw new IllegalStateException(name + " is not held");
        }
        killIfPresent(id);
    }

    /** Kills a connection, unless it has ended. */
    public void killIfPresent(String id) throws SQLException {
        try {
            run("KILL " + id);
        } catch (SQLException e) {
            if (e.getErrorCode() != MySqlErrors.NO_SUCH_THREAD) {
                throw e;
            }
        }
    }

    /** Counts the locks that are held or waited for, without session markers. */
    public long locks() throws SQLException {
        return queryNumber("SELECT COUNT(*) FROM performance_schema.metadata_locks WHERE OBJECT_TYPE='USER LEVEL LOCK'"
                + " AND OBJECT_NAME LIKE '" + NamedLayout.LOCK_PREFIX + "%'");
    }

    /** Counts the sessions of lock clients. */
    public long sessions() throws SQLException {
        return queryNumber("SELECT COUNT(*) FROM performance_schema.metadata_locks WHERE OBJECT_TYPE='USER LEVEL LOCK'"
                + " AND OBJECT_NAME LIKE '" + NamedLayout.MARKER_PREFIX + "%'");
    }

    /** Counts the sessions that wait for a named lock. */
    public long waiting() throws SQLException {
        return queryNumber("SELECT COUNT(*) FROM performance_schema.metadata_locks WHERE OBJECT_TYPE='USER LEVEL LOCK'"
                + " AND LOCK_STATUS='PENDING'");
    }

    @Override
    public void close() {
        node.close();
    }
}
