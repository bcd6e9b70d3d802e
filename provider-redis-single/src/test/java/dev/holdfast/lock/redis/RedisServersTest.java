package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.redis.client.RedisTopology;
import java.net.InetSocketAddress;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RedisServersTest {
    private static RedisServers read(String uri) {
        // Normalizing is idempotent.
        LockOptions options = RedisSettings.normalize(RedisSettings.normalize(LockOptions.parse(uri)));
        return RedisSettings.read(options).servers().orElseThrow();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            redis://a                                       | SINGLE   | a:6379          | false | false
            redis-sentinel://a,b:1?master=m                 | SENTINEL | a:26379,b:1     | false | false
            rediss-sentinel://a?master=m                    | SENTINEL | a:26379         | true  | true
            rediss-sentinel://a?master=m&sentinel-tls=false | SENTINEL | a:26379         | true  | false
            redis-sentinel://a?master=m&sentinel-tls=true   | SENTINEL | a:26379         | false | true
            redis-cluster://a,b/0                           | CLUSTER  | a:6379,b:6379   | false | false
            rediss-cluster://a?topology=cluster             | CLUSTER  | a:6379          | true  | true
            //a,b?topology=cluster                          | CLUSTER  | a:6379,b:6379   | false | false
            """)
    void theSchemeSelectsTopologyPortAndTls(
            String uri, RedisTopology topology, String hosts, boolean tls, boolean sentinelTls) {
        RedisServers servers = read(uri);

        assertThat(servers.topology()).isEqualTo(topology);
        assertThat(servers.names()).isEqualTo(hosts);
        assertThat(servers.primary().tls().isPresent()).isEqualTo(tls);
        assertThat(servers.sentinel().tls().isPresent()).isEqualTo(sentinelTls);
    }

    @ParameterizedTest
    @ValueSource(strings = {"?", ";", ",", " "})
    void aWrongSeparatorAfterTheMasterShowsNoPassword(String separator) {
        String uri = "redis-sentinel://a?master=m" + separator + "sentinel-password=hush";
        assertThatThrownBy(() -> read(uri))
                .hasMessageContaining("separate options with &")
                .hasMessageNotContaining("hush");
    }

    @Test
    void sentinelsNeverGetThePrimarysCredentialsOrDatabase() {
        RedisServers servers = read("redis-sentinel://app:hush@a/3?master=m");

        assertThat(servers.primary().login().current().password()).isEqualTo("hush");
        assertThat(servers.primary().database()).isEqualTo(3);
        assertThat(servers.sentinel().login().current().user()).isEmpty();
        assertThat(servers.sentinel().login().current().password()).isEmpty();
        assertThat(servers.sentinel().database()).isZero();
    }

    @Test
    void announcedAddressesAreMapped() {
        RedisServers servers = read("redis-cluster://a?address-map=10.0.0.5:6379=gw:7001,[fd00::1]:6379=gw:7002");

        assertThat(servers.primaryAt(InetSocketAddress.createUnresolved("10.0.0.5", 6379))
                        .server())
                .isEqualTo("gw:7001");
        assertThat(servers.primaryAt(InetSocketAddress.createUnresolved("fd00::1", 6379))
                        .server())
                .isEqualTo("gw:7002");
        assertThat(servers.primaryAt(InetSocketAddress.createUnresolved("10.0.0.5", 1))
                        .server())
                .isEqualTo("10.0.0.5:1");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            redis-sentinel://a?sentinel-password=hush              | the option master is missing
            redis://a?master=m                                     | master needs the scheme redis-sentinel
            redis-cluster://a?sentinel-password=hush               | sentinel-password needs the scheme
            redis-sentinel://a?master=m&sentinel-user=u            | sentinel-user needs sentinel-password
            redis-sentinel://a?master=m&sentinel-tls=maybe         | in the options sentinel-tls*
            redis-sentinel://a?master=m&sentinel-tls-ca=ca.pem     | need tls=true
            redis-cluster://a/2                                    | only database 0
            redis://a?wait-replicas=all                            | expected visible, auto, or a whole number
            redis://a?wait-replicas=-1                             | expected visible, auto, or a whole number
            redis-cluster://a?topology=sentinel                    | means topology=cluster
            rediss-cluster://a?tls=false                           | means TLS
            redis://a,b                                            | redis-cluster://
            redis://a?address-map=a:1=b:1                          | address-map needs
            redis-cluster://a?address-map=a=b                      | ANNOUNCED=REACHABLE
            redis-cluster://a?address-map=a:1=b:99999              | port out of range
            """)
    void mistakesAreNamed(String uri, String problem) {
        assertThatThrownBy(() -> read(uri))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining(problem)
                .hasMessageNotContaining("hush");
    }

    /** The unknown option stops the provider before it connects, and its message lists the provider's options. */
    @ParameterizedTest
    @ValueSource(strings = {"", "redis-sentinel:", "rediss-sentinel:", "redis-cluster:", "rediss-cluster:"})
    void theOneRedisProviderServesAllSchemesAndAUriWithoutOne(String scheme) {
        assertThatThrownBy(() -> LockProviders.open(scheme + "//localhost?no-such-option=1"))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContainingAll("unknown option", "wait-replicas");
    }
}
