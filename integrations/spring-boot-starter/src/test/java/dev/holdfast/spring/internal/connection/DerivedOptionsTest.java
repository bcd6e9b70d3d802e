package dev.holdfast.spring.internal.connection;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockOptions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.mock.env.MockEnvironment;

/** Tests the options that the application's settings yield, without a connection. */
class DerivedOptionsTest {
    @Test
    void misspelledDriverPropertyDoesNotTurnOffTls() {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:mysql://db.invalid/shop?sslMode=VERIFY_IDENTITY");
        pool.addDataSourceProperty("sslmode", "DISABLED");
        List<String> olderNames = List.of("useSSL", "requireSSL", "verifyServerCertificate", "enabledTLSProtocols");
        olderNames.forEach(name -> pool.addDataSourceProperty(name, "true"));
        LockOptions options = new DataSourceSettings(pool).options(LockOptions.parse("mysql:"));
        assertThat(options.option("sslMode")).contains("VERIFY_IDENTITY");
        assertThat(olderNames).allMatch(name -> options.option(name).isPresent());
    }

    @ParameterizedTest
    @CsvSource({
        "mysql, password",
        "zookeeper, namespace",
        "redis, tls",
        "mysql, ssl-mode",
        "postgresql, sslmode",
        "redis, sentinel-tls-ca"
    })
    void aBlankValueWithAMeaningStays(String scheme, String option) {
        var environment = new MockEnvironment().withProperty("holdfast.options." + option, "");
        assertThat(new HoldfastProperties(environment).options(scheme).option(option))
                .contains("");
    }
}
