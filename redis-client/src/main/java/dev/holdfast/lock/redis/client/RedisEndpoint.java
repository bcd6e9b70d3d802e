package dev.holdfast.lock.redis.client;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.Tls;
import dev.holdfast.lock.spi.support.CredentialsCache;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;

/**
 * The address, credentials and connection settings of one server.
 *
 * @param host the host name or IP address
 * @param port the TCP port
 * @param database the database number
 * @param login the user and password for the next connection, which never appear in messages
 * @param poolSize the maximum number of connections that are borrowed at a time
 * @param tls the TLS context, or empty for plain TCP
 * @param certifiedName a name that the server's certificate may have in place of the host
 */
public record RedisEndpoint(
        String host,
        int port,
        int database,
        CredentialsCache login,
        int poolSize,
        Optional<SSLContext> tls,
        Optional<String> certifiedName) {
    /** The default Redis port. */
    public static final int DEFAULT_PORT = 6379;

    /** The maximum number of pooled connections. The last one is pipelined, so callers are not limited. */
    public static final Option<Integer> POOL_SIZE = Option.number("pool-size", 16, 1, 1000);

    private static final Pattern IP_ADDRESS = Pattern.compile("[0-9.]+|.*:.*");

    /** Creates an endpoint without credentials and TLS, on database 0. */
    public RedisEndpoint(String host, int port, int poolSize) {
        this(host, port, 0, () -> new Credentials("", ""), poolSize, Optional.empty(), Optional.empty());
    }

    /**
     * Creates an endpoint for each host. All hosts share the database and TLS settings.
     *
     * @param in collects the problems
     */
    public static List<RedisEndpoint> read(
            LockOptions options, LockOptions.Reader in, List<InetSocketAddress> hosts, int poolSize) {
        in.require(
                (options.user().isEmpty() || options.password().isPresent())
                        && hosts.stream()
                                .allMatch(host -> options.user(host).isEmpty()
                                        || options.password(host).isPresent()),
                "there is a user without a password; write user:password@host, or set the option password, which may be empty");
        String path = options.path();
        boolean number = path.matches("[0-9]{1,6}");
        in.require(
                number || path.isEmpty(),
                "the path is \"" + path + "\"; it must be the number of a database, as in host/0");
        int database = number ? Integer.parseInt(path) : 0;
        Optional<SSLContext> tls = Tls.read(in).map(Tls::context);
        return hosts.stream()
                .map(host -> new RedisEndpoint(
                        host.getHostString(),
                        host.getPort(),
                        database,
                        login(options, host),
                        poolSize,
                        tls,
                        Optional.empty()))
                .toList();
    }

    /** A host's own password is fixed. Any other host uses the common one, which may rotate. */
    private static CredentialsCache login(LockOptions options, InetSocketAddress host) {
        CredentialsCache common = CredentialsCache.of(options);
        LockOptions own = options.toBuilder().user("").password("").build();
        String user = own.user(host).orElse("");
        String password = own.password(host).orElse("");
        return user.isEmpty() && password.isEmpty() ? common : () -> new Credentials(user, password);
    }

    /** Returns the same settings for another server. */
    public RedisEndpoint at(InetSocketAddress address) {
        return new RedisEndpoint(
                address.getHostString(), address.getPort(), database, login, poolSize, tls, certifiedName);
    }

    /**
     * Returns the settings for a server that a configured one has announced. If that is an IP address, the certificate
     * may have the first configured host name instead, as on services whose members share one certificate.
     */
    public RedisEndpoint announced(InetSocketAddress address, List<InetSocketAddress> configured) {
        Optional<String> name = configured.stream()
                .map(InetSocketAddress::getHostString)
                .filter(each -> isIpAddress(address.getHostString()) && !isIpAddress(each))
                .findFirst();
        return new RedisEndpoint(address.getHostString(), address.getPort(), database, login, poolSize, tls, name);
    }

    /** Returns whether a host is an IPv4 or IPv6 address. */
    public static boolean isIpAddress(String host) {
        return IP_ADDRESS.matcher(host).matches();
    }

    /** Returns host and port, for messages. */
    public String server() {
        return LockOptions.show(InetSocketAddress.createUnresolved(host, port));
    }

    /** Returns a description without the credentials. */
    @Override
    public String toString() {
        return server() + "/" + database + (tls.isPresent() ? ", tls" : "");
    }
}
