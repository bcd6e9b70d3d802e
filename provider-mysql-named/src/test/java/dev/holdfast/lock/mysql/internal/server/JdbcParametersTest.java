package dev.holdfast.lock.mysql.internal.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.mysql.cj.conf.PropertyKey;
import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings.SslMode;
import java.sql.DriverPropertyInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that an application's JDBC URL works as a lock URI. */
class JdbcParametersTest {
    private static final MySqlLockProvider PROVIDER = new MySqlLockProvider();

    private static MySqlSettings read(LockOptions options) {
        LockOptions normalized = PROVIDER.normalize(options);
        assertThat(PROVIDER.normalize(normalized)).hasToString(normalized.toString());
        return MySqlSettings.read(normalized);
    }

    private static MySqlSettings read(String scheme, String parameters) {
        return read(LockOptions.parse(scheme + "://db/app?user=app&password=s3cret&" + parameters));
    }

    @Test
    void credentialsComeFromTheParametersUnlessPassedSeparately() {
        LockOptions url = LockOptions.parse(
                "jdbc:mysql://db/app?user=app&password=s3cret%21&useSSL=false&serverTimezone=UTC&connections=8");
        assertThat(read(url).credentials().current()).isEqualTo(new Credentials("app", "s3cret!"));
        assertThat(read(url).leaseTable().orElseThrow().connections()).isEqualTo(8);
        MySqlSettings separate =
                read(url.toBuilder().user("other").password("p").build());
        assertThat(separate.credentials().current()).isEqualTo(new Credentials("other", "p"));
    }

    @ParameterizedTest
    @CsvSource({
        "mysql, connections=8, PREFERRED",
        "mysql, useSSL=true, REQUIRED",
        "jdbc:mysql, characterEncoding=utf8, PREFERRED",
        "jdbc:mysql, verifyServerCertificate=false, PREFERRED",
        "jdbc:mysql, useSSL=FALSE&allowPublicKeyRetrieval=true, DISABLED",
        "jdbc:mysql, tls=false, DISABLED",
        "jdbc:mysql, tls=true, VERIFY_IDENTITY",
        "jdbc:mysql, requireSSL=true&enabledTLSProtocols=TLSv1.2, REQUIRED",
        "jdbc:mysql, useSSL=true&verifyServerCertificate=true, VERIFY_CA",
        "jdbc:mysql, useSSL=false&sslMode=VERIFY_IDENTITY, VERIFY_IDENTITY",
        "jdbc:mysql, sslMode=REQUIRED&tls=true, VERIFY_IDENTITY",
        "jdbc:mariadb, connections=8, PREFERRED",
        "jdbc:mariadb, sslMode=allow, VERIFY_IDENTITY",
        "jdbc:mariadb, deferCertificateValidation=true&sslMode=trust, REQUIRED",
        "jdbc:mariadb, useSsl=true, VERIFY_IDENTITY",
        "jdbc:mariadb, useSsl=true&trustServerCertificate=true, REQUIRED",
        "jdbc:mariadb, sslMode=verify-full, VERIFY_IDENTITY"
    })
    void tlsModeFollowsTheParameters(String scheme, String parameters, SslMode expected) {
        assertThat(read(scheme, parameters).sslMode()).isEqualTo(expected);
    }

    /** A new parameter of either driver fails this test until it has been classified. */
    @Test
    void driverParametersAreAcceptedUnlessTheyAffectSecurityOrTheChoiceOfLocks() throws Exception {
        Pattern translated = Pattern.compile("user|password|sslMode|useSSL|requireSSL|verifyServerCertificate"
                + "|allowPublicKeyRetrieval|tlsVersions|enabledSslProtocolSuites");
        Pattern refused = Pattern.compile(
                // TLS, logins, and the route to the server or schema.
                "(?i).*(keyStore|trustStore|cipherSuites|FactoryProvider).*|sslContextProvider|fipsCompliantJsse"
                        + "|serverSslCert|keyPassword|tlsSocketType"
                        + "|.*authentication.*|password.+|idTokenFile|ldap.*|oci.*|serverRsaPublicKeyFile"
                        + "|restrictedAuth|credentialType|servicePrincipalName"
                        + "|host|port|protocol|path|type|address|priority|dbname|database|pipe|localSocket.*|socks.*"
                        + "|socketFactory|dnsSrv|propertiesTransform|initSql|xdevapi.*");
        List<String> names = new ArrayList<>();
        Stream.of(PropertyKey.values()).forEach(key -> names.add(key.getKeyName()));
        for (DriverPropertyInfo info :
                new org.mariadb.jdbc.Driver().getPropertyInfo("jdbc:mariadb://db/app", new Properties())) {
            names.add(info.name);
        }
        // MariaDB's driver also lists its internal state.
        names.removeAll(List.of("addresses", "haMode", "initialUrl", "nonMappedOptions", "codecs"));
        names.removeIf(translated.asMatchPredicate());
        assertThat(names).hasSizeGreaterThan(250);
        assertThat(names)
                .filteredOn(name -> isAccepted(name) == refused.matcher(name).matches())
                .isEmpty();
        assertThat(read("jdbc:mysql", "dnsSrv=false&fallbackToSystemTrustStore=true")
                        .host())
                .isEqualTo("db");
    }

    private static boolean isAccepted(String parameter) {
        return catchThrowable(() -> read("jdbc:mysql", parameter + "=1")) == null;
    }

    @ParameterizedTest
    @CsvSource({
        "useSSL=false&tls=true, contradicts",
        "sslMode=REQUIRED&tls=false, contradicts",
        "useSSL=false&requireSSL=true, ssl-mode=required",
        "useSSL=maybe, expected true or false",
        "sslMode=strict, verify-identity",
        "allowPublicKeyRetrieval=false, tls=true",
        "tlsVersions=TLSv1.3, tls_version",
        "trustCertificateKeyStoreUrl=file:a.jks&trustCertificateKeyStorePassword=s3cret, tls-ca=FILE",
        "clientCertificateKeyStoreUrl=file:a.jks, tls-cert=FILE",
        "sslMode=VERIFY_IDENTITY&tls=true&tls-verify-host=false, contradicts",
        "fallbackToSystemTrustStore=false, unknown option",
        "deferCertificateValidation=false, unknown option",
        "dnsSrv=true, unknown option",
        "socksProxyHost=proxy, unknown option"
    })
    void parameterThatCannotBeHonouredIsRefused(String parameters, String remedy) {
        assertThatThrownBy(() -> read("jdbc:mysql", parameters))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining(remedy)
                .hasMessageNotContaining("s3cret");
    }
}
