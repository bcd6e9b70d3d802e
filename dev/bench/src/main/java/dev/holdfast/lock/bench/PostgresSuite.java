package dev.holdfast.lock.bench;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Map;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.postgresql.ds.PGSimpleDataSource;

/** Compares Holdfast with a minimal token lock, advisory locks, ShedLock and Spring Integration on one PostgreSQL server. */
final class PostgresSuite implements Suite {
    private static final Peer HOLDFAST = Peer.holdfast("Holdfast", Map.of());

    private static final Peer SHEDLOCK = new Peer("ShedLock JDBC", servers -> {
        HikariDataSource pool = pool(servers);
        return Peer.shedLock(new JdbcTemplateLockProvider(pool), pool);
    });

    private static final Peer ADVISORY = new Peer(
            "bare advisory lock",
            servers -> Peer.sessionLock(
                    pool(servers),
                    "SELECT true FROM pg_advisory_lock(hashtextextended(?, 0))",
                    "SELECT pg_advisory_unlock(hashtextextended(?, 0))"));

    private static final Peer MINIMAL =
            new Peer(MinimalTokenLocks.NAME, servers -> MinimalTokenLocks.postgres(pool(servers)));

    private static final Peer SPRING = new Peer("Spring Integration JDBC", servers -> Peer.springJdbc(pool(servers)));

    private static PGSimpleDataSource source(LockOptions servers) {
        PGSimpleDataSource source = new PGSimpleDataSource();
        source.setUrl(
                "jdbc:postgresql://" + LockOptions.show(servers.hosts(5432).get(0)) + "/" + servers.path());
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
        return "postgresql";
    }

    @Override
    public Peer holdfast() {
        return HOLDFAST;
    }

    @Override
    public List<Peer> others(Workload workload) {
        return List.of(MINIMAL, ADVISORY);
    }

    @Override
    public List<Peer> killedHolders() {
        return List.of(HOLDFAST, SHEDLOCK, ADVISORY);
    }

    @Override
    public List<Library> libraries() {
        return List.of(
                new Library("PostgreSQL", "ShedLock", "shedlock-provider-jdbc-template", SHEDLOCK, holdfast()),
                new Library("PostgreSQL", "Spring Integration", "spring-integration-jdbc", SPRING, holdfast()));
    }

    @Override
    public List<Node> nodes() {
        return List.of(Node.of(
                "postgres",
                "postgres:17",
                5432,
                this::responds,
                container -> container.withEnv("POSTGRES_PASSWORD", "bench").withCommand("-c", "max_connections=500")));
    }

    private boolean responds(InetSocketAddress address) {
        try (Connection connection =
                source(LockOptions.parse(uri(LockOptions.show(address)))).getConnection()) {
            return connection.isValid(1);
        } catch (SQLException e) {
            return false;
        }
    }

    @Override
    public String uri(String hosts) {
        return "postgresql://postgres:bench@" + hosts + "/postgres";
    }

    /** Creates the tables that the other libraries need. */
    @Override
    public ServerStats prepare(LockOptions servers) throws SQLException {
        Connection admin = source(servers).getConnection();
        try (Statement statement = admin.createStatement()) {
            statement.execute(MinimalTokenLocks.POSTGRES_SETUP);
            for (String table : PeerTables.DEFINITIONS) {
                statement.execute(table);
            }
        }
        return new ServerStats() {
            @Override
            public String description() throws SQLException {
                return "PostgreSQL " + select("SELECT split_part(current_setting('server_version'), ' ', 1)")
                        + ". Server operations are transactions that write.";
            }

            /** Reads the transaction ID counter, because the statistics views lag by a second or more. */
            @Override
            public long operations() throws SQLException {
                return Long.parseLong(select("SELECT pg_snapshot_xmax(pg_current_snapshot())"));
            }

            private String select(String query) throws SQLException {
                try (Statement statement = admin.createStatement();
                        ResultSet row = statement.executeQuery(query)) {
                    row.next();
                    return row.getString(1);
                }
            }

            @Override
            public void close() throws SQLException {
                admin.close();
            }
        };
    }
}
