package dev.holdfast.lock.mysql;

import com.mysql.cj.jdbc.NonRegisteringDriver;
import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.mysql.internal.server.ConnectionSource;
import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.mysql.internal.tls.TlsSocketFactory;
import dev.holdfast.lock.spi.support.CredentialsCache;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
import java.util.Properties;

/** Opens connections with Connector/J, for a client that is configured by a URI. */
final class DriverSource implements ConnectionSource {
    private static final int PROTOCOL_VERSION = 10;

    private final NonRegisteringDriver driver;
    private final String host;
    private final int port;
    private final String url;
    private final CredentialsCache credentials;
    private final Properties properties = new Properties();
    private final String tlsContextKey;
    private volatile boolean handshakeRead;

    DriverSource(MySqlSettings settings) {
        try {
            driver = new NonRegisteringDriver();
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
        host = settings.host();
        port = settings.port();
        String urlHost = settings.host().indexOf(':') >= 0 ? "[" + settings.host() + "]" : settings.host();
        url = "jdbc:mysql://" + urlHost + ":" + settings.port() + "/"
                + URLEncoder.encode(settings.schema(), StandardCharsets.UTF_8).replace("+", "%20");
        credentials = settings.credentials();
        properties.setProperty("connectionAttributes", "program_name:holdfast");
        properties.setProperty("characterEncoding", "UTF-8");
        properties.setProperty("paranoid", "true");
        // The server parses the frequent lock statements only once.
        properties.setProperty("useServerPrepStmts", "true");
        // A wait and its token share a request. No statement contains unencoded text from a user.
        properties.setProperty("allowMultiQueries", "true");
        // These settings save round trips when a session opens.
        properties.setProperty("cacheServerConfiguration", "true");
        properties.setProperty("useLocalSessionState", "true");
        properties.setProperty("elideSetAutoCommits", "true");
        tlsContextKey = settings.tls().map(TlsSocketFactory::register).orElse("");
        properties.setProperty("sslMode", settings.sslMode().name());
        // A server ends the handshake if it gets a certificate that the JVM has for another service.
        properties.setProperty(
                "fallbackToSystemKeyStore", Boolean.toString(settings.sslMode() != MySqlSettings.SslMode.PREFERRED));
        if (tlsContextKey.isEmpty()) {
            // Without TLS the password is only as safe as the network, so pinning the server's key would not help.
            properties.setProperty("allowPublicKeyRetrieval", "true");
        }
        // A driver in an application server's own class loader cannot load the factory.
        if (!tlsContextKey.isEmpty()
                || Objects.equals(driver.getClass().getClassLoader(), getClass().getClassLoader())) {
            properties.setProperty("socketFactory", TlsSocketFactory.class.getName());
            properties.setProperty(TlsSocketFactory.CONTEXT, tlsContextKey);
        }
        DriverCleanup.clientOpened();
    }

    @Override
    public Connection connect(int timeoutMillis) throws SQLException {
        Properties timed = new Properties();
        timed.putAll(properties);
        Credentials login = credentials.current();
        timed.setProperty("user", login.user());
        timed.setProperty("password", login.password());
        timed.setProperty("connectTimeout", Integer.toString(timeoutMillis));
        timed.setProperty("socketTimeout", Integer.toString(timeoutMillis));
        try {
            return Objects.requireNonNull(driver.connect(url, timed));
        } catch (SQLException e) {
            if (!handshakeRead && (!MySqlErrors.endsSession(e) || e.getErrorCode() != 0)) {
                // Unsupported servers may fail in Connector/J's setup queries, so read the version from the handshake.
                // Do this only once: MySQL blocks hosts that repeatedly disconnect during the handshake.
                handshakeRead = true;
                MySqlDialect.of(readVersion(timeoutMillis, e));
            }
            boolean rejected = MySqlErrors.isLoginRejected(e) || MySqlErrors.isAccessDenied(e);
            throw rejected && credentials.mayBeOutdated(login) ? MySqlErrors.outdatedLogin(e) : e;
        }
    }

    /** Reads the version from the server's initial handshake, which is never encrypted or compressed. */
    private String readVersion(int timeoutMillis, SQLException connectFailure) throws SQLException {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(host, port), timeoutMillis);
            socket.setSoTimeout(timeoutMillis);
            InputStream in = socket.getInputStream();
            in.skipNBytes(4);
            if (in.read() != PROTOCOL_VERSION) {
                throw connectFailure;
            }
            StringBuilder version = new StringBuilder();
            for (int c = in.read(); c > 0 && version.length() < 200; c = in.read()) {
                version.append((char) c);
            }
            return version.toString();
        } catch (IOException e) {
            connectFailure.addSuppressed(e);
            throw connectFailure;
        }
    }

    @Override
    public String timeoutMessage() {
        return "connecting timed out";
    }

    @Override
    public boolean isBorrowed() {
        return false;
    }

    @Override
    public boolean allowsMultipleStatements(Connection connection) {
        return true;
    }

    @Override
    public void close() {
        TlsSocketFactory.unregister(tlsContextKey);
        DriverCleanup.clientClosed();
    }
}
