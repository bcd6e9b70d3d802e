package dev.holdfast.lock.bench;

import com.mysql.cj.jdbc.MysqlDataSource;
import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.tck.nodes.Node;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Map;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;

/** Compares Holdfast with a minimal token lock, bare named locks, Spring Integration and ShedLock on one MySQL server. */
final class MySqlSuite implements Suite {
    // The modes share a schema, so even the default must be stated.
    private static final Peer HOLDFAST = Peer.holdfast("Holdfast", Map.of("lease-table", "true"));
    private static final Peer NAMED_LOCKS =
            Peer.holdfast("Holdfast, `lease-table=false`", Map.of("lease-table", "false"));
    private static final Peer WITHOUT_TOKENS =
            Peer.holdfast("Holdfast, `fencing=none`", Map.of("lease-table", "false", "fencing", "none"));

    private static final Peer GET_LOCK = new Peer(
            "bare `GET_LOCK`",
            servers -> Peer.sessionLock(pool(servers), "SELECT GET_LOCK(?, 3600)", "SELECT RELEASE_LOCK(?)"));

    private static final Peer MINIMAL =
            new Peer(MinimalTokenLocks.NAME, servers -> MinimalTokenLocks.mySql(pool(servers)));

    private static final Peer SPRING = new Peer("Spring Integration JDBC", servers -> Peer.springJdbc(pool(servers)));

    private static final Peer SHEDLOCK = new Peer("ShedLock JDBC", servers -> {
        HikariDataSource pool = pool(servers);
        return Peer.shedLock(new JdbcTemplateLockProvider(pool), pool);
    });

    private static MysqlDataSource source(LockOptions servers) {
        MysqlDataSource source = new MysqlDataSource();
        source.setUrl("jdbc:mysql://" + LockOptions.show(servers.hosts(3306).get(0)) + "/" + servers.path()
                + "?sslMode=DISABLED&allowPublicKeyRetrieval=true&allowMultiQueries=true");
        source.setUser(servers.user().orElse(""));
        source.setPassword(servers.password().orElse(""));
        return source;
    }

    private static HikariDataSource pool(LockOptions servers) {
        HikariDataSource pool = new HikariDataSource();
        pool.setDataSource(source(servers));
        pool.setMinimumIdle(1);
        return pool;
    }

    @Override
    public String name() {
        return "mysql";
    }

    @Override
    public Peer holdfast() {
        return HOLDFAST;
    }

    @Override
    public List<Peer> others(Workload workload) {
        return List.of(MINIMAL, GET_LOCK, WITHOUT_TOKENS);
    }

    @Override
    public List<Peer> killedHolders() {
        return List.of(HOLDFAST, NAMED_LOCKS, SHEDLOCK, GET_LOCK);
    }

    @Override
    public List<Library> libraries() {
        return List.of(
                new Library("MySQL", "ShedLock", "shedlock-provider-jdbc-template", SHEDLOCK, holdfast()),
                new Library("MySQL", "Spring Integration", "spring-integration-jdbc", SPRING, holdfast()),
                new Library("MySQL named", "ShedLock", "shedlock-provider-jdbc-template", SHEDLOCK, NAMED_LOCKS),
                new Library("MySQL named", "Spring Integration", "spring-integration-jdbc", SPRING, NAMED_LOCKS));
    }

    @Override
    public List<Node> nodes() {
        return List.of(Node.of("mysql", "mysql:8.4", 3306, MySqlSuite::greets, container -> {
            container.withEnv("MYSQL_ROOT_PASSWORD", "bench");
            container.withEnv("MYSQL_DATABASE", "bench");
            container.withCommand("--skip-log-bin", "--mysqlx=OFF", "--max-connections=1000");
        }));
    }

    /** Returns whether the server sends its handshake; a server that is still starting sends an error. */
    private static boolean greets(InetSocketAddress address) throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(address, 500);
            socket.setSoTimeout(1000);
            byte[] greeting = socket.getInputStream().readNBytes(5);
            return greeting.length == 5 && greeting[4] == 10;
        } catch (SocketTimeoutException silent) {
            return false;
        }
    }

    @Override
    public String uri(String hosts) {
        return "mysql://root:bench@" + hosts + "/bench";
    }

    /** Creates the tables that the other libraries need. */
    @Override
    public ServerStats prepare(LockOptions servers) throws SQLException {
        LockProviders.open(servers.toBuilder().option("lease-table", "true").build())
                .close();
        Connection admin = source(servers).getConnection();
        try (Statement statement = admin.createStatement()) {
            // Named locks would not create their table beside the lease table.
            statement.execute("CREATE TABLE IF NOT EXISTS holdfast_token (slot TINYINT UNSIGNED NOT NULL PRIMARY KEY,"
                    + " token BIGINT NOT NULL)");
            statement.execute("CREATE TABLE IF NOT EXISTS INT_LOCK (LOCK_KEY CHAR(36) NOT NULL, REGION VARCHAR(100)"
                    + " NOT NULL, CLIENT_ID CHAR(36), CREATED_DATE DATETIME(6) NOT NULL, EXPIRED_AFTER DATETIME(6)"
                    + " NOT NULL, PRIMARY KEY (LOCK_KEY, REGION))");
            statement.execute("CREATE TABLE IF NOT EXISTS shedlock (name VARCHAR(64) NOT NULL, lock_until"
                    + " TIMESTAMP(3) NOT NULL, locked_at TIMESTAMP(3) NOT NULL, locked_by VARCHAR(255) NOT NULL,"
                    + " PRIMARY KEY (name))");
            for (String sql : MinimalTokenLocks.MYSQL_SETUP) {
                statement.execute(sql);
            }
        }
        return new ServerStats() {
            @Override
            public String description() throws SQLException {
                return "MySQL " + select("SELECT VERSION()", 1)
                        + " without a binary log. Server operations are statements.";
            }

            @Override
            public long operations() throws SQLException {
                return Long.parseLong(select("SHOW GLOBAL STATUS LIKE 'Questions'", 2));
            }

            private String select(String query, int column) throws SQLException {
                try (Statement statement = admin.createStatement();
                        ResultSet row = statement.executeQuery(query)) {
                    row.next();
                    return row.getString(column);
                }
            }

            @Override
            public void close() throws SQLException {
                admin.close();
            }
        };
    }
}
