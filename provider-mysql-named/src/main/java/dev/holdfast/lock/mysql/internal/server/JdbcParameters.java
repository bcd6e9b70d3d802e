package dev.holdfast.lock.mysql.internal.server;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings.SslMode;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Translates the URL parameters of Connector/J and of MariaDB's driver into the provider's options. A parameter that is
 * not listed here stays, so it is reported as an unknown option.
 *
 * <p>TLS follows the URL's parameters and the driver's default. Connections never verify less than that driver,
 * although Connector/J cannot verify a certificate that MariaDB has generated.
 *
 * <p>Parameters are not passed to the driver, because some, such as {@code autoReconnect}, break named locks.
 */
public final class JdbcParameters {
    /** Parameters that concern only the application's statements, or that the lock client must decide by itself. */
    private static final List<String> IGNORED = Stream.of(
                    // Time zones, character sets and type mapping.
                    "serverTimezone connectionTimeZone forceConnectionTimeZoneToSession preserveInstants timezone",
                    "useTimezone useLegacyDatetimeCode useJDBCCompliantTimezoneShift sendFractionalSeconds",
                    "zeroDateTimeBehavior useUnicode characterEncoding characterSetResults connectionCollation",
                    "tinyInt1isBit transformedBitIsBoolean yearIsDateType jdbcCompliantTruncation",
                    "cacheDefaultTimeZone sendFractionalSecondsForTime treatMysqlDatetimeAsTimestamp noDatetimeStringSync",
                    "treatUtilDateAsTimestamp pureLocalDateTime oldModeNoPrecisionTimestamp clobCharacterEncoding",
                    "customCharsetMapping detectCustomCollations allowNanAndInf blobsAreStrings functionsNeverReturnBlobs",
                    "emptyStringsConvertToZero padCharsWithSpace geometryDefaultType uuidAsString",
                    // Statements and metadata.
                    "allowMultiQueries rewriteBatchedStatements useBulkStmts useAffectedRows useCursorFetch",
                    "defaultFetchSize maxAllowedPacket allowLoadLocalInfile allowLocalInfile allowUrlInLocalInfile",
                    "nullCatalogMeansCurrent nullDatabaseMeansCurrent nullNamePatternMatchesAll useInformationSchema",
                    "useOldAliasMetadataBehavior databaseTerm useMysqlMetadata permitMysqlScheme sessionVariables",
                    "createDatabaseIfNotExist autoDeserialize allowLoadLocalInfileInPath autoClosePStmtStreams",
                    "blobSendChunkSize clobberStreamingResults compensateOnDuplicateKeyUpdateCounts continueBatchOnError",
                    "dontCheckOnDuplicateKeyUpdateInSQL dontTrackOpenResources emulateLocators emulateUnsupportedPstmts",
                    "enableEscapeProcessing processEscapeCodesForPrepStmts generateSimpleParameterMetadata maxRows",
                    "getProceduresReturnsFunctions holdResultsOpenOverStatementClose ignoreNonTxTables maxByteArrayAsHex",
                    "locatorFetchBufferSize noAccessToProcedureBodies overrideSupportsIntegrityEnhancementFacility",
                    "pedantic populateInsertRowWithDefaultValues scrollTolerantForwardOnly strictUpdates ultraDevHack",
                    "useColumnNamesInFindColumn useHostsInPrivileges useStreamLengthsInPrepStmts useCatalogTerm",
                    "useBulkStmtsForInserts returnMultiValuesGeneratedIds permitNoResults metaExportedKeys",
                    "blankTableNameMeta maxAllowedColumns clientInfoProvider",
                    // Transactions.
                    "autocommit transactionIsolation alwaysSendSetIsolation readOnlyPropagatesToServer resourceId",
                    "pinGlobalTxToPhysicalConnection rollbackOnPooledClose transactionReplay transactionReplaySize",
                    // Tuning and diagnostics.
                    "cachePrepStmts prepStmtCacheSize prepStmtCacheSqlLimit useServerPrepStmts cacheCallableStmts",
                    "useLocalSessionState useLocalTransactionState cacheResultSetMetadata cacheServerConfiguration",
                    "elideSetAutoCommits maintainTimeStats useCompression useConfigs connectionAttributes logger",
                    "profileSQL logSlowQueries slowQueryThresholdMillis dumpQueriesOnException",
                    "callableStmtCacheSize metadataCacheSize queryInfoCacheFactory parseInfoCacheFactory cacheCodecs",
                    "serverConfigCacheFactory largeRowSizeThreshold useReadAheadInput useUnbufferedInput disablePipeline",
                    "trackSessionState autoGenerateTestcaseScript autoSlowLog explainSlowQueries slowQueryThresholdNanos",
                    "enablePacketDebug packetDebugBufferSize traceProtocol gatherPerfMetrics reportMetricsIntervalMillis",
                    "includeInnodbStatusInDeadlockExceptions includeThreadDumpInDeadlockExceptions logXaCommands",
                    "includeThreadNamesAsStatementComment maxQuerySizeToLog openTelemetry paranoid profilerEventHandler",
                    "resultSetSizeThreshold useNanosForElapsedTime useOnlyServerErrorMessages useUsageAdvisor",
                    "queryInterceptors exceptionInterceptors connectionLifecycleInterceptors",
                    // Pools, and the choice among several hosts, which a lock URI cannot have.
                    "pool poolName maxPoolSize minPoolSize maxIdleTime registerJmxPool poolValidMinDelay",
                    "useResetConnection allowReplicaDownConnections allowSourceDownConnections ha.enableJMX",
                    "ha.loadBalanceStrategy loadBalanceAutoCommitStatementRegex loadBalanceAutoCommitStatementThreshold",
                    "loadBalanceBlocklistTimeout loadBalanceConnectionGroup loadBalanceExceptionChecker",
                    "loadBalanceHostRemovalGracePeriod loadBalancePingTimeout loadBalanceSQLExceptionSubclassFailover",
                    "loadBalanceSQLStateFailover loadBalanceValidateConnectionOnSwapServer queriesBeforeRetrySource",
                    "secondsBeforeRetrySource readFromSourceWhenNoReplicas replicationConnectionGroup retriesAllDown",
                    "serverAffinityOrder galeraAllowedState permitRedirect",
                    // Lock sessions have their own timeouts, and a reconnect would lose their locks.
                    "connectTimeout socketTimeout tcpKeepAlive tcpNoDelay interactiveClient autoReconnect",
                    "autoReconnectForPools maxReconnects initialTimeout failOverReadOnly reconnectAtTxEnd",
                    "tcpRcvBuf tcpSndBuf tcpTrafficClass tcpKeepIdle tcpKeepCount tcpKeepInterval tcpAbortiveClose",
                    "enableQueryTimeouts queryTimeoutKillsConnection netTimeoutForStreamingResults useIpForKillQuery",
                    "selfDestructOnPingMaxOperations selfDestructOnPingSecondsLifetime disconnectOnExpiredPasswords")
            .flatMap(line -> Stream.of(line.split(" ", -1)))
            .toList();

    /** Parameters that are harmless only with the driver's default value. */
    private static final Map<String, String> DEFAULTS = Map.of(
            "deferCertificateValidation", "true",
            "dnsSrv", "false",
            "fipsCompliantJsse", "false",
            "fallbackToSystemKeyStore", "true",
            "fallbackToSystemTrustStore", "true");

    private static final String TRUST_REMEDY = "export the certificates to a PEM file, and set tls=true&tls-ca=FILE";
    private static final String IDENTITY_REMEDY =
            "export the certificate and its key to PEM files, and set tls=true&tls-cert=FILE&tls-key=FILE";

    /** Key stores by the prefix of their parameters, each with its remedy. */
    private static final List<Map.Entry<String, String>> KEY_STORES = List.of(
            Map.entry("trustCertificateKeyStore", TRUST_REMEDY),
            Map.entry("trustStore", TRUST_REMEDY),
            Map.entry("serverSslCert", TRUST_REMEDY),
            Map.entry("clientCertificateKeyStore", IDENTITY_REMEDY),
            Map.entry("keyStore", IDENTITY_REMEDY));

    private final LockOptions given;
    private final LockOptions.Builder result;
    private final List<String> problems = new ArrayList<>();

    private JdbcParameters(LockOptions given) {
        this.given = given;
        this.result = given.toBuilder();
    }

    /** Implements {@code MySqlLockProvider.normalize} for a client that opens its own connections. */
    public static LockOptions normalize(LockOptions options) {
        return new JdbcParameters(options).translate();
    }

    private LockOptions translate() {
        // As in JDBC, credentials that are passed separately take precedence over the parameters.
        take("user").filter(user -> given.user().isEmpty()).ifPresent(result::user);
        take("password").filter(password -> given.password().isEmpty()).ifPresent(result::password);
        IGNORED.forEach(result::removeOption);
        DEFAULTS.forEach((name, value) -> {
            if (given.option(name).filter(value::equalsIgnoreCase).isPresent()) {
                result.removeOption(name);
            }
        });
        translateTls();
        for (Map.Entry<String, String> store : KEY_STORES) {
            Stream.of("", "Url", "Type", "Password")
                    .map(suffix -> store.getKey() + suffix)
                    .filter(name -> given.option(name).isPresent())
                    .findFirst()
                    .ifPresent(
                            name -> problems.add("the parameter " + name + " is not supported; " + store.getValue()));
        }
        if (!problems.isEmpty()) {
            throw new LockConfigurationException("Cannot use the JDBC parameters of the URI", problems);
        }
        return result.build();
    }

    private void translateTls() {
        SslMode mode = requestedMode();
        if (mode == null
                && given.option("tls").isEmpty()
                && given.scheme().equals("jdbc:mariadb")
                && hasMariaDbDriver4()) {
            mode = SslMode.VERIFY_IDENTITY;
        }
        if (mode != null) {
            result.option(MySqlSettings.SSL_MODE.name(), Option.word(mode));
        }
        boolean encrypted = given.option("tls")
                        .filter(text -> text.strip().equalsIgnoreCase("true"))
                        .isPresent()
                || (mode != null && mode.requiresTls());
        if (!takeFlag("allowPublicKeyRetrieval", true) && !encrypted) {
            problems.add("allowPublicKeyRetrieval=false cannot be honoured without TLS; remove it, or set tls=true");
        }
        for (String name : List.of("tlsVersions", "enabledTLSProtocols", "enabledSslProtocolSuites")) {
            if (take(name).filter(versions -> !versions.contains("TLSv1.2")).isPresent()) {
                problems.add(name + " excludes TLSv1.2, which the lock client accepts; remove it, and restrict the"
                        + " versions with the server's tls_version");
            }
        }
    }

    /** That driver requires TLS and verifies the server by default. */
    private static boolean hasMariaDbDriver4() {
        try {
            return DriverManager.getDriver("jdbc:mariadb://").getMajorVersion() >= 4;
        } catch (SQLException noDriver) {
            return false;
        }
    }

    /** Returns the mode that the parameters select, or null if they select none. As in the drivers, sslMode wins. */
    private @Nullable SslMode requestedMode() {
        boolean mariaDb = given.scheme().equals("jdbc:mariadb");
        boolean legacy = Stream.of("useSSL", "requireSSL", "verifyServerCertificate")
                .anyMatch(name -> given.option(name).isPresent());
        boolean use = takeFlag("useSSL", true);
        boolean require = takeFlag("requireSSL", false);
        boolean verify = takeFlag("verifyServerCertificate", false);
        boolean trustAny = takeFlag("trustServerCertificate", false);
        boolean anyHost = takeFlag("disableSslHostnameVerification", false);
        Optional<String> named = take("sslMode");
        if (named.isPresent()) {
            return parseMode(named.get());
        }
        if (!legacy) {
            return null;
        }
        if (!use) {
            if (require) {
                problems.add("useSSL=false contradicts requireSSL=true; replace both with ssl-mode=required");
            }
            return SslMode.DISABLED;
        }
        if (mariaDb && !trustAny) {
            return anyHost ? SslMode.VERIFY_CA : SslMode.VERIFY_IDENTITY;
        }
        // Connector/J would fall back to plain text with useSSL=true alone, which few of its users expect.
        boolean explicit = require || given.option("useSSL").isPresent();
        return verify ? SslMode.VERIFY_CA : explicit ? SslMode.REQUIRED : SslMode.PREFERRED;
    }

    private @Nullable SslMode parseMode(String text) {
        try {
            return SslMode.parse(text);
        } catch (IllegalArgumentException e) {
            problems.add("sslMode is \"" + text + "\"; " + e.getMessage());
            return null;
        }
    }

    private Optional<String> take(String name) {
        result.removeOption(name);
        return given.option(name);
    }

    private boolean takeFlag(String name, boolean fallback) {
        Optional<String> text = take(name);
        if (text.isEmpty()) {
            return fallback;
        }
        String word = text.get().strip().toLowerCase(Locale.ROOT);
        if (!List.of("true", "yes", "false", "no").contains(word)) {
            problems.add(name + " is \"" + text.get() + "\"; expected true or false");
        }
        return word.equals("true") || word.equals("yes");
    }
}
