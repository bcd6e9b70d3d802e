package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.Tls;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Translates the parameters of JDBC and libpq URLs into this provider's options. */
final class PostgresUrls {
    /**
     * The parameters of the JDBC driver, of libpq and of common frameworks that affect neither security nor which locks
     * a client uses. Names match in any spelling. The client always uses the first listed host that is a primary.
     */
    private static final List<String> IGNORED = List.of("""
            adaptiveFetch adaptiveFetchMaximum adaptiveFetchMinimum allowEncodingChanges ApplicationName
            assumeMinServerVersion autosave binaryTransfer binaryTransferDisable binaryTransferEnable
            cancelSignalTimeout classLoaderStrategy cleanupSavepoints connectExecutor connectExecutorArg connectTimeout
            convertBooleanToNumeric databaseMetadataCacheFields databaseMetadataCacheFieldsMiB defaultRowFetchSize
            disableColumnSanitiser escapeSyntaxCallMode flushCacheOnDdl groupStartupParameters gssResponseTimeout
            hideUnprivilegedObjects hostRecheckSeconds loadBalanceHosts loggerFile loggerLevel loginTimeout
            logServerErrorDetail logUnclosedConnections maxResultBuffer maxSendBufferSize pemKeyAlgorithm
            preferQueryMode preparedStatementCacheQueries preparedStatementCacheSizeMiB prepareThreshold protocolVersion
            queryTimeout quoteReturningIdentifiers readOnly readOnlyMode receiveBufferSize reWriteBatchedInserts
            reWriteBatchedInsertsSize sendBufferSize socketTimeout sslResponseTimeout stringtype targetServerType
            tcpKeepAlive tcpNoDelay unknownLength xmlFactoryFactory
            client_encoding fallback_application_name keepalives keepalives_count keepalives_idle keepalives_interval
            max_protocol_version min_protocol_version target_session_attrs tcp_user_timeout
            characterEncoding connection_limit pgbouncer pool_timeout statement_cache_size useUnicode""".split("\\s+"));

    /** The parameters of libpq that are ignored only with the value that describes what the driver does anyway. */
    private static final Map<String, String> IGNORED_VALUES =
            Map.of("sslcompression", "0", "sslsni", "1", "gssdelegation", "0");

    private PostgresUrls() {}

    static LockOptions normalize(LockOptions options) {
        LockOptions.Builder result = options.withLoginFromOptions().toBuilder().allowColonsInNamespace();
        IGNORED.forEach(result::removeOption);
        IGNORED_VALUES.forEach((name, value) ->
                options.option(name).filter(value::equals).ifPresent(given -> result.removeOption(name)));
        take(options, result, "krbsrvname").ifPresent(name -> set(options, result, "kerberos-server-name", name));
        take(options, result, "currentSchema").ifPresent(path -> setSearchPath(options, result, path.strip()));
        normalizeTls(options, result);
        return result.build();
    }

    /** Turns every request for certificate checks into {@code tls=true}, which by default verifies the host name. */
    private static void normalizeTls(LockOptions options, LockOptions.Builder result) {
        String mode = options.option("sslmode").orElse("").strip().toLowerCase(Locale.ROOT);
        boolean verify = Set.of("verify-ca", "verify-full").contains(mode);
        if (verify) {
            result.removeOption("sslmode");
        }
        if (mode.equals("verify-full")) {
            set(options, result, Tls.VERIFY_HOST.name(), "true");
            result.removeOption(Tls.VERIFY_HOST.name());
        }
        boolean ssl = take(options, result, "ssl")
                .filter(value -> !value.strip().equalsIgnoreCase("false"))
                .isPresent();
        verify |= ssl && !mode.equals("require");
        for (Map.Entry<String, String> file : Map.of(
                        "sslrootcert", "tls-ca", "sslcert", "tls-cert", "sslkey", "tls-key")
                .entrySet()) {
            Optional<String> path = take(options, result, file.getKey());
            verify |= path.isPresent();
            path.filter(value -> !value.equals("system"))
                    .ifPresent(value -> set(options, result, file.getValue(), value));
        }
        if (verify) {
            set(options, result, "tls", "true");
        }
    }

    /** Turns a single name, which is lower case unless it is quoted, into a schema. The server resolves other paths. */
    private static void setSearchPath(LockOptions options, LockOptions.Builder result, String path) {
        if (!path.matches("\"[^\"]+\"|[^\",]*") || path.contains("$user")) {
            set(options, result, "search-path", path);
        } else {
            boolean quoted = path.startsWith("\"");
            set(
                    options,
                    result,
                    "schema",
                    quoted ? path.substring(1, path.length() - 1) : path.toLowerCase(Locale.ROOT));
        }
    }

    private static Optional<String> take(LockOptions options, LockOptions.Builder result, String name) {
        result.removeOption(name);
        return options.option(name);
    }

    /** Sets an option, unless the URL sets it itself. Only the TLS flags must then agree. */
    private static void set(LockOptions options, LockOptions.Builder result, String name, String value) {
        Optional<String> given = options.option(name);
        if (given.isEmpty()) {
            result.option(name, value);
        } else if (Set.of("tls", Tls.VERIFY_HOST.name()).contains(name)
                && !given.get().strip().equalsIgnoreCase(value)) {
            throw new LockConfigurationException(
                    "The URI is invalid",
                    List.of("option " + name + " contradicts the URL's ssl parameters; remove one of them"));
        }
    }
}
