package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.nodes.Servers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.charset.Charset;
import java.time.Duration;
import java.util.HexFormat;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An adapter need not accept every name, but must map the names that it accepts alike on all machines. */
@Tag("full")
@Timeout(400)
@Isolated("selects checks with a system property")
class NamesAdaptersIT {
    private static final String ONLY = "holdfast.tck.only";
    private static final String SETTINGS_CHECK = "E1_timeZoneLocaleAndCharsetDoNotMatter";

    @AutoClose
    private final Servers redis = Servers.redis(1);

    @AfterEach
    void selectAllChecks() {
        System.clearProperty(ONLY);
    }

    /** Runs all checks, with the rule for the names of Kubernetes objects. */
    @Test
    void lowerCaseNamesSuffice() throws Exception {
        assertThat(verify(Restricted.class, "[a-z0-9][a-z0-9-]{0,61}[a-z0-9]", "throws"))
                .contains("Mutual exclusion:    passed", "Safe under every condition that was tested.");
    }

    @ParameterizedTest
    @ValueSource(strings = {"throws", "rejects the argument", "reports busy"})
    void anAdapterMayRefuseAccents(String refusal) throws Exception {
        System.setProperty(ONLY, SETTINGS_CHECK);
        assertThat(verify(Restricted.class, "[\\w-]+", refusal)).containsPattern("passed: [^:]*client settings");
    }

    @Test
    void anAcceptedAccentMustNotDependOnTheCharset() {
        System.setProperty(ONLY, SETTINGS_CHECK);
        assertThatThrownBy(() -> verify(DefaultCharset.class)).hasMessageContaining("Mutual exclusion:    FAILED");
    }

    private String verify(Class<? extends SetNxAdapter> adapter, String... settings) throws InterruptedException {
        return AdapterTck.of("names", redis.nodes().get(0).address(), adapter, settings)
                .verify();
    }

    static final class Restricted extends SetNxAdapter {
        private final String allowed;
        private final String refusal;

        Restricted(InetSocketAddress server, String allowed, String refusal) {
            super(server);
            this.allowed = allowed;
            this.refusal = refusal;
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            if (name.matches(allowed)) {
                return super.tryLock(name, owner, lease);
            }
            return switch (refusal) {
                case "throws" -> throw new UncheckedIOException(new IOException("invalid key"));
                case "rejects the argument" -> throw new IllegalArgumentException("invalid key");
                default -> false;
            };
        }
    }

    static final class DefaultCharset extends SetNxAdapter {
        DefaultCharset(InetSocketAddress server) {
            super(server);
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            return super.tryLock(HexFormat.of().formatHex(name.getBytes(Charset.defaultCharset())), owner, lease);
        }
    }
}
