package dev.holdfast.lock.mysql.internal.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MySqlSettingsTest {
    @Test
    void omittedOptionsHaveDefaults() {
        MySqlSettings settings = MySqlSettings.read(LockOptions.parse("mysql://app:secret@db/locks"));
        assertThat(settings.host()).isEqualTo("db");
        assertThat(settings.port()).isEqualTo(3306);
        assertThat(settings.schema()).isEqualTo("locks");
        assertThat(settings.usesLeaseTable()).isTrue();
        assertThat(settings.fencing()).isTrue();
        assertThat(settings.createTable()).isEqualTo(MySqlSettings.CreateTable.TRUE);
        assertThat(settings.tls()).isEmpty();
        assertThat(settings.toString()).doesNotContain("secret");
    }

    @Test
    void allProblemsAreReportedTogether() {
        assertThatThrownBy(
                        () -> MySqlSettings.read(
                                LockOptions.parse(
                                        "mysql://a,b?sessions=0&fencing=always&tokens=random&assume=luck&tls-ca=x.pem&autoReconnect=true")))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("2 hosts")
                .hasMessageContaining("the user is missing")
                .hasMessageContaining("the schema for Holdfast's tables is missing")
                .hasMessageContaining("sessions")
                .hasMessageContaining("expected counter or none")
                .hasMessageContaining("expected clock or counter")
                .hasMessageContaining("no-failover, one-writer")
                .hasMessageContaining("need tls=true")
                .hasMessageContaining("unknown option \"autoReconnect\"");
    }

    @Test
    void withoutTokensNoSchemaIsNeeded() {
        assertThat(MySqlSettings.read(LockOptions.parse("mysql://app@db?lease-table=false&fencing=none"))
                        .schema())
                .isEmpty();
    }

    @Test
    void connectionOptionsAreRefusedWithADataSource() {
        assertThatThrownBy(() -> MySqlSettings.readForDataSource(LockOptions.parse("mysql://db/locks?tls=true")))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("leave them out")
                .hasMessageContaining("unknown option \"tls\"");
    }

    @Test
    void builderAndUriGiveTheSameSettings() {
        LockOptions code = LockOptions.builder("mysql")
                .host("db", 1)
                .user("app")
                .password("p")
                .path("locks")
                .option("lease-table", "false")
                .option("sessions", "2")
                .build();
        assertThat(code)
                .hasToString(LockOptions.parse("mysql://app:p@db:1/locks?lease-table=false&sessions=2")
                        .toString());
        assertThat(MySqlSettings.read(code).sessions()).isEqualTo(2);
        LockOptions wrong = LockOptions.builder("mysql")
                .host("a", 0)
                .host("b", 0)
                .option("connections", "0")
                .option("nonsense", "1")
                .build();
        assertThat(catchThrowableOfType(LockConfigurationException.class, () -> MySqlSettings.read(wrong))
                        .problems())
                .isEqualTo(catchThrowableOfType(
                                LockConfigurationException.class,
                                () -> MySqlSettings.read(LockOptions.parse("mysql://a,b?connections=0&nonsense=1")))
                        .problems())
                .hasSize(5);
    }

    @ParameterizedTest
    @CsvSource({
        "db/app?lease-table=false&poll-interval=1s, poll-interval applies only to the lease table; remove it",
        "db/app?lease-table=false&connections=8, connections applies only to the lease table; remove it",
        "db/app?fencing=none, set lease-table=false",
        "db?fencing=none, set lease-table=false",
        "db/app?lease-table=true&fencing=none, follow docs/migration.md",
        "db/app?assume=lossless-failover, set lease-table=false",
        "db/app?sessions=2, set lease-table=false",
        "db/app?waiting-sessions=2, set lease-table=false",
        "db/app?lease-table=true&sessions=2, remove it"
    })
    void optionsMustFitTheMode(String rest, String problem) {
        LockOptions options = LockOptions.parse("mysql://app@" + rest);
        assertThat(catchThrowableOfType(LockConfigurationException.class, () -> MySqlSettings.read(options))
                        .problems())
                .singleElement()
                .asString()
                .endsWith(problem);
    }
}
