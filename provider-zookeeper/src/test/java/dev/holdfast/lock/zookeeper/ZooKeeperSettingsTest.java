package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;
import org.junit.jupiter.api.Test;

/** Tests how options are read and validated. */
class ZooKeeperSettingsTest {
    private static ZooKeeperSettings read(String uri) {
        return ZooKeeperSettings.read(LockOptions.parse(uri));
    }

    @Test
    void changingPasswordsAreRefusedWithTheReason() {
        LockOptions options = LockOptions.parse("zookeeper://app@localhost");
        for (LockOptions.Builder rotating : List.of(
                options.toBuilder().option("password-file", "password"),
                options.toBuilder().credentials(() -> new Credentials("app", "secret")))) {
            assertThatThrownBy(() -> LockClient.open(new ZooKeeperLockProvider(), rotating.build()))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("digest identity includes the password");
        }
    }

    @Test
    void readsAUri() {
        ZooKeeperSettings settings =
                read("zookeeper://me:pa%20ss@a:1,b,[::1]:3/app/locks?session-timeout=12s&connection-timeout=1s");
        assertThat(settings.servers()).isEqualTo("a:1,b:2181,[::1]:3");
        assertThat(settings.path()).isEqualTo("/app/locks");
        assertThat(settings.digest()).contains("me:pa ss");
        assertThat(settings.sessionTimeout()).isEqualTo(Duration.ofSeconds(12));
        assertThat(settings.ensembleTracker()).isFalse();
        assertThat(settings.juteMaxBuffer()).isEqualTo(1_048_575);
        assertThat(settings.toString()).doesNotContain("pa ss");
    }

    @Test
    void reportsAllProblemsTogether() {
        assertThatThrownBy(() -> read("zookeeper://me@a/b//c?session-timeout=1ms&tls-ca=x&nonsense=1"))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("user and password")
                .hasMessageContaining("b//c")
                .hasMessageContaining("session-timeout")
                .hasMessageContaining("tls=true")
                .hasMessageContaining("nonsense");
    }

    @Test
    void sharedCuratorMustBeStarted() {
        CuratorFramework curator = CuratorFrameworkFactory.newClient("localhost:1", new RetryNTimes(0, 0));
        assertThatThrownBy(() -> ZooKeeperLockProvider.on(curator)
                        .open(LockOptions.builder("zookeeper").build(), Wait.TIME))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("start it first");
    }

    @Test
    void unreachableServersFailAfterTheConnectionTimeout() {
        // The first client of a JVM can take seconds to load its classes.
        LockOptions warmUp = LockOptions.parse("zookeeper://localhost:1?connection-timeout=100ms");
        assertThatThrownBy(() -> new ZooKeeperLockProvider().open(warmUp, Wait.TIME))
                .isInstanceOf(BackendException.class);

        long from = Wait.TIME.nanoTime();
        assertThatThrownBy(() -> new ZooKeeperLockProvider()
                        .open(LockOptions.parse("zookeeper://localhost:1?connection-timeout=700ms"), Wait.TIME))
                .isInstanceOfSatisfying(
                        BackendException.class, e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.UNAVAILABLE))
                .hasMessageContaining("localhost:1");
        assertThat(Wait.since(from)).isBetween(Duration.ofMillis(700), Wait.limit(from, Duration.ofMillis(2000)));
    }

    @Test
    void builderAndUriAreReadAlike() {
        LockOptions code = LockOptions.builder("zookeeper")
                .host("a", 1)
                .host("b", 0)
                .user("u")
                .password("p")
                .path("app")
                .option("session-timeout", "12s")
                .build();
        assertThat(code)
                .hasToString(LockOptions.parse("zookeeper://u:p@a:1,b/app?session-timeout=12s")
                        .toString());
        assertThat(ZooKeeperSettings.read(code).sessionTimeout()).isEqualTo(Duration.ofSeconds(12));
        LockOptions wrong = LockOptions.builder("zookeeper")
                .host("a", 0)
                .user("u")
                .option("session-timeout", "1ms")
                .option("tls-ca", "x")
                .option("nonsense", "1")
                .build();
        assertThat(catchThrowableOfType(LockConfigurationException.class, () -> ZooKeeperSettings.read(wrong))
                        .problems())
                .isEqualTo(catchThrowableOfType(
                                LockConfigurationException.class,
                                () -> ZooKeeperSettings.read(
                                        LockOptions.parse("zookeeper://u@a?session-timeout=1ms&tls-ca=x&nonsense=1")))
                        .problems())
                .hasSize(4);
    }
}
