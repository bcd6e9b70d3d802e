package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.postgresql.internal.TlsSocketFactory;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.Tls;
import dev.holdfast.lock.spi.support.CredentialsCache;
import dev.holdfast.lock.spi.support.Deadlines;
import java.net.InetSocketAddress;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.postgresql.Driver;
import org.postgresql.PGConnection;
import org.postgresql.PGProperty;
import org.postgresql.core.BaseConnection;

/** Opens and pools connections with the PostgreSQL driver, for a client that is configured by a URI. */
final class DriverSource implements ConnectionSource {
    private static final int DEFAULT_PORT = 5432;
    private static final long CHECK_AFTER = Duration.ofMillis(100).toNanos();
    private static final long IDLE_TIMEOUT = Duration.ofSeconds(9).toNanos();

    private record Idle(Connection connection, long since) {}

    private final String server;
    private final String url;
    private final Properties properties;
    private final CredentialsCache credentials;
    private final TimeSource time;
    /** The most recently used connection is first. */
    private final Deque<Idle> idle = new ConcurrentLinkedDeque<>();

    private volatile boolean closed;

    private DriverSource(
            String server, String database, Properties properties, CredentialsCache credentials, TimeSource time) {
        this.server = server;
        this.url = "jdbc:postgresql://" + server + "/" + URLEncoder.encode(database, StandardCharsets.UTF_8);
        this.properties = properties;
        this.credentials = credentials;
        this.time = time;
    }

    /**
     * Reads the connection options and finishes the reader.
     *
     * @return creates a source for each attempt at opening
     * @throws LockConfigurationException listing all problems
     */
    static Supplier<DriverSource> read(LockOptions options, LockOptions.Reader in, TimeSource time) {
        List<InetSocketAddress> hosts = options.hosts(DEFAULT_PORT);
        String user = options.user().orElse("");
        String example = " is missing; add one, as in postgresql://user:password@localhost:5432/database";
        in.require(!hosts.isEmpty(), "the host" + example);
        in.require(!user.isEmpty(), "the user" + example);
        in.require(!options.path().isEmpty(), "the database" + example);
        // NUL terminates a string in the startup message, so the rest would be read as another parameter.
        in.require(!(user + options.path()).contains("\0"), "the user or the database contains a NUL character");
        Optional<Tls> tls = Tls.read(in);
        String sslmode = in.get(PostgresSettings.SSLMODE);
        in.require(tls.isEmpty() || !sslmode.equals("disable"), "tls=true contradicts sslmode=disable");
        // GSSAPI encryption would replace TLS, and with it the check of the certificate.
        String gss = in.get(PostgresSettings.GSS_ENC_MODE);
        in.require(tls.isEmpty() || !gss.equals("require"), "tls=true contradicts gssEncMode=require");
        String timeout = Long.toString(Deadlines.ceilSeconds(in.get(LockOptions.OPERATION_TIMEOUT)));
        Properties properties = readDriverParameters(in);
        in.finish();

        properties.setProperty("gssEncMode", tls.isPresent() ? "disable" : gss);
        properties.setProperty("ApplicationName", "holdfast");
        properties.setProperty("connectTimeout", timeout);
        properties.setProperty("socketTimeout", timeout);
        // In its default mode, version 42.6 of the driver ignores a request for the simple protocol.
        properties.setProperty("preferQueryMode", "extendedForPrepared");
        properties.setProperty("cancelSignalTimeout", timeout);
        properties.setProperty("targetServerType", hosts.size() > 1 ? "primary" : "any");
        properties.setProperty("channelBinding", in.get(PostgresSettings.CHANNEL_BINDING));
        properties.setProperty("sslmode", sslmode);
        String server = hosts.stream().map(LockOptions::show).collect(Collectors.joining(","));
        return () -> {
            Properties own = (Properties) properties.clone();
            tls.ifPresent(present -> TlsSocketFactory.register(present, own));
            return new DriverSource(server, options.path(), own, CredentialsCache.of(options), time);
        };
    }

    private static Properties readDriverParameters(LockOptions.Reader in) {
        Properties properties = new Properties();
        PostgresSettings.DRIVER_PARAMETERS.forEach((name, option) -> {
            String value = in.get(option);
            if (!value.isEmpty()) {
                in.require(PGProperty.forName(name) != null, "option " + name + " needs a newer JDBC driver");
                properties.setProperty(name, value);
            }
        });
        return properties;
    }

    @Override
    public String server() {
        return server;
    }

    @Override
    public Connection borrow() throws SQLException {
        for (Idle next; (next = idle.pollFirst()) != null; ) {
            if (!hasCurrentUser(next.connection())) {
                ConnectionSource.closeQuietly(next.connection());
            } else if (time.nanoTime() - next.since() < CHECK_AFTER || isOpen(next.connection())) {
                return next.connection();
            } else {
                ConnectionSource.abort(next.connection());
            }
        }
        return connect();
    }

    /** The connections of a dropped role stay open without privileges, so a previous user's must not be reused. */
    private boolean hasCurrentUser(Connection connection) {
        return ((BaseConnection) connection)
                .getQueryExecutor()
                .getUser()
                .equals(credentials.current().user());
    }

    @Override
    public Connection borrowSpare() throws SQLException {
        return idle.size() > 1 ? borrow() : connect();
    }

    private Connection connect() throws SQLException {
        Credentials login = credentials.current();
        Connection connection;
        try {
            connection = Objects.requireNonNull(new Driver().connect(url, propertiesFor(login)));
        } catch (SQLException e) {
            if (PostgresErrors.isRejectedLogin(e) && credentials.mayBeOutdated(login)) {
                throw PostgresErrors.temporary(PostgresErrors.describe(e) + "; reading the credentials again", e);
            }
            throw e;
        }
        // From here on, the borrower aborts a connection whose server is silent.
        connection.setNetworkTimeout(Runnable::run, 0);
        return connection;
    }

    private Properties propertiesFor(Credentials login) throws SQLException {
        if (login.user().isEmpty() || login.user().contains("\0")) {
            throw new SQLException("the supplied user is empty or contains a NUL character", "28000");
        }
        Properties all = new Properties();
        all.putAll(properties);
        all.setProperty("user", login.user());
        if (!login.password().isEmpty()) {
            all.setProperty("password", login.password());
        }
        return all;
    }

    /** Reads for 1 ms to detect a connection that the server has closed. This needs no round trip. */
    private static boolean isOpen(Connection connection) {
        try {
            connection.unwrap(PGConnection.class).getNotifications(1);
            return true;
        } catch (SQLException e) {
            return false;
        }
    }

    @Override
    public boolean ownsConnections() {
        return true;
    }

    @Override
    public void giveBack(Connection connection, boolean broken) {
        long now = time.nanoTime();
        if (broken) {
            ConnectionSource.closeQuietly(connection);
        } else {
            idle.addFirst(new Idle(connection, now));
        }
        // The cause of one broken connection has probably broken the others too, and each would cost a timeout.
        for (Idle each : List.copyOf(idle)) {
            if ((broken || closed || now - each.since() > IDLE_TIMEOUT) && idle.remove(each)) {
                ConnectionSource.closeQuietly(each.connection());
            }
        }
    }

    @Override
    public boolean isExhausted() {
        return false;
    }

    @Override
    public void close() {
        closed = true;
        for (Idle next; (next = idle.pollFirst()) != null; ) {
            ConnectionSource.closeQuietly(next.connection());
        }
        TlsSocketFactory.unregister(properties);
    }
}
