package dev.holdfast.lock.mongodb;

import com.mongodb.ConnectionString;
import com.mongodb.MongoClientSettings;
import com.mongodb.MongoException;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Tls;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Translates a URI into the driver's settings, for a client with its own connections. */
final class MongoConnector {
    static final String SRV_SCHEME = "mongodb+srv";

    private static final Option<Boolean> SRV = Option.flag("srv", false);

    /** The driver's options for the login and the route. The driver knows them by the same names without hyphens. */
    private static final List<Option<String>> PASSED = List.of(
            Option.text("replica-set", ""),
            matching("direct-connection", "true|false", "true or false"),
            matching("load-balanced", "true|false", "true or false"),
            Option.text("auth-source", ""),
            Option.text("auth-mechanism", ""),
            // The driver's own error would quote a malformed pair, which may be a secret.
            matching("auth-mechanism-properties", "[^,:]+:[^,]*(,[^,:]+:[^,]*)*", "NAME:VALUE pairs")
                    .asSecret(),
            Option.text("app-name", ""),
            Option.text("srv-service-name", ""),
            Option.text("srv-max-hosts", ""),
            Option.text("proxy-host", ""),
            Option.text("proxy-port", ""),
            Option.text("proxy-username", ""),
            Option.text("proxy-password", "").asSecret());

    /** Options of an application's URI that tune its own requests. Lock requests have their own settings. */
    private static final List<String> IGNORED = List.of("""
            w journal wtimeoutMS retryWrites retryReads readConcernLevel readPreference readPreferenceTags
            maxStalenessSeconds localThresholdMS timeoutMS connectTimeoutMS socketTimeoutMS serverSelectionTimeoutMS
            heartbeatFrequencyMS waitQueueTimeoutMS minPoolSize maxPoolSize maxConnecting maxIdleTimeMS maxLifeTimeMS
            compressors zlibCompressionLevel uuidRepresentation waitQueueMultiple safe j fsync wtimeout slaveOk
            serverMonitoringMode serverSelectionTryOnce maxAdaptiveRetries enableOverloadRetargeting""".split("\\s+", -1));

    static final List<Option<?>> OPTIONS = Stream.of(MongoSettings.OPTIONS, Tls.OPTIONS, List.of(SRV), PASSED)
            .<Option<?>>flatMap(List::stream)
            .toList();

    /** The driver drops its pool one timeout after a missed heartbeat, which must be within the 10 s of rule X6. */
    private static final int HEARTBEAT_SECONDS = 5;
    /** A NAT or load balancer forgets connections that are idle for a few minutes. */
    private static final int MAX_IDLE_SECONDS = 60;

    private final String connectionString;
    private final Optional<Tls> tls;
    private final long timeoutMillis;

    /** Reads the options, and records any problems in the reader. */
    MongoConnector(LockOptions options, LockOptions.Reader in) {
        in.require(!options.hosts(0).isEmpty(), "give at least one host, as in mongodb://localhost:27017/shop");
        in.require(options.password().isEmpty() || options.user().isPresent(), "a password needs a user");
        tls = Tls.read(in);
        timeoutMillis = in.get(LockOptions.OPERATION_TIMEOUT).toMillis();
        connectionString = connectionString(options, in);
    }

    /** Translates the spellings of MongoDB's connection strings into this provider's options. */
    static LockOptions normalize(LockOptions options) {
        LockOptions.Builder result = options.withLoginFromOptions().toBuilder();
        IGNORED.forEach(result::removeOption);
        rename(options, "ssl", "tls", result);
        rename(options, "tlsCAFile", "tls-ca", result);
        rename(options, "tlsCertificateKeyFile", "tls-cert", result);
        rename(options, "tlsCertificateKeyFile", "tls-key", result);
        if (options.scheme().equals(SRV_SCHEME)) {
            result.removeOption("srv").option("srv", "true");
            if (result.build().option("tls").isEmpty()) {
                result.option("tls", "true");
            }
        }
        return result.build();
    }

    private static void rename(LockOptions options, String from, String to, LockOptions.Builder result) {
        options.option(from).ifPresent(value -> {
            if (!options.option(to).orElse(value).equals(value)) {
                throw new LockConfigurationException(
                        "The URI is invalid", List.of("the options " + from + " and " + to + " differ; remove one"));
            }
            result.removeOption(from).removeOption(to).option(to, value);
        });
    }

    /** Creates a client, which connects in the background. Blocks on DNS for an SRV address. */
    MongoClient connect() throws BackendException {
        try {
            return MongoClients.create(settings());
        } catch (IllegalArgumentException e) {
            throw new LockConfigurationException(
                    "The MongoDB driver rejects the URI", List.of(String.valueOf(e.getMessage())));
        } catch (NoSuchMethodError e) {
            throw MongoErrors.driverTooOld();
        } catch (MongoException e) {
            throw new BackendException(
                    BackendException.Kind.UNAVAILABLE, "Looking up the MongoDB servers failed: " + e.getMessage(), e);
        }
    }

    MongoClientSettings settings() {
        return MongoClientSettings.builder()
                .applyConnectionString(new ConnectionString(connectionString))
                .applyToSslSettings(ssl -> tls.map(Tls::context).ifPresent(ssl::context))
                // These timeouts also limit MongoClient.close(), which sends a last request.
                .applyToSocketSettings(socket -> socket.connectTimeout(timeoutMillis, TimeUnit.MILLISECONDS)
                        .readTimeout(timeoutMillis, TimeUnit.MILLISECONDS))
                .applyToClusterSettings(cluster -> cluster.serverSelectionTimeout(timeoutMillis, TimeUnit.MILLISECONDS))
                .applyToServerSettings(server -> server.heartbeatFrequency(HEARTBEAT_SECONDS, TimeUnit.SECONDS))
                // PollingBackend limits the connections. A limit in the pool would queue renewals behind acquires.
                // The driver's limit on concurrent logins stays, because many at once can all time out for lack of CPU.
                .applyToConnectionPoolSettings(
                        pool -> pool.maxSize(0).maxConnectionIdleTime(MAX_IDLE_SECONDS, TimeUnit.SECONDS))
                .build();
    }

    private String connectionString(LockOptions options, LockOptions.Reader in) {
        StringBuilder uri = new StringBuilder(in.get(SRV) ? SRV_SCHEME : "mongodb").append("://");
        options.user().ifPresent(user -> {
            uri.append(encode(user));
            options.password().ifPresent(password -> uri.append(':').append(encode(password)));
            uri.append('@');
        });
        uri.append(options.hosts(0).stream().map(LockOptions::show).collect(Collectors.joining(",")));
        uri.append('/').append(encode(options.path())).append("?tls=").append(tls.isPresent());
        for (Option<String> option : PASSED) {
            if (!in.get(option).isEmpty()) {
                uri.append('&').append(option.name().replace("-", ""));
                uri.append('=').append(encode(in.get(option)));
            }
        }
        return uri.toString();
    }

    private static String encode(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    private static Option<String> matching(String name, String pattern, String expected) {
        return Option.of(name, "", text -> {
            if (!text.matches(pattern)) {
                throw new IllegalArgumentException("expected " + expected);
            }
            return text;
        });
    }
}
