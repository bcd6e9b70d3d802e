package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.RenewTogether.Renewal;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.ClientType;
import redis.clients.jedis.params.ClientKillParams;

/** Tests how the backend uses connections and the server's script cache. */
class RedisConnectionsIT extends BackendFixture {
    @Test
    void aGrantAndAReleaseAreOneRequestEach() throws Exception {
        granted(backend, TestAttempt.of("warm")).release(deadline());
        try (Jedis admin = server.admin()) {
            admin.configResetStat();
        }
        granted(backend, TestAttempt.of("x")).release(deadline());
        assertThat(server.calls("evalsha")).isEqualTo(2);
        assertThat(server.calls("eval") + server.calls("ping") + server.calls("script|load"))
                .isZero();
    }

    @Test
    void anEmptyScriptCacheCostsNoExtraRequest() throws Exception {
        try (Jedis admin = server.admin()) {
            admin.scriptFlush();
            admin.configResetStat();
        }
        LockBackend fresh = new RedisLockProvider().open(server.options(), Wait.TIME);
        List<Renewal> renewals = new ArrayList<>();
        for (String name : List.of("x", "y")) {
            renewals.add(new Renewal(granted(fresh, TestAttempt.of(name)), Duration.ofSeconds(30)));
        }
        assertThat(((RenewTogether) fresh).renew(renewals, deadline()))
                .allMatch(state -> state instanceof HoldState.Held);
        for (Renewal renewal : renewals) {
            assertThat(renewal.hold().release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
        }
        fresh.close();
        assertThat(server.info("errorstats")).doesNotContainKey("errorstat_NOSCRIPT");
    }

    @Test
    void scriptsAreResentAfterAFlush() throws Exception {
        Hold hold = granted(backend, TestAttempt.of("x"));
        try (Jedis admin = server.admin()) {
            admin.scriptFlush();
            assertThat(hold.renew(LEASE, deadline())).isInstanceOf(HoldState.Held.class);
            admin.scriptFlush();
            assertThat(((RenewTogether) backend).renew(List.of(new Renewal(hold, LEASE)), deadline()))
                    .singleElement()
                    .isInstanceOf(HoldState.Held.class);
            admin.scriptFlush();
            assertThat(hold.release(deadline())).isEqualTo(ReleaseOutcome.RELEASED);
            admin.scriptFlush();
            granted(backend, TestAttempt.of("x"));
            admin.scriptFlush();
            busy(backend, TestAttempt.of("x"));
        }
    }

    /**
     * The pool validates a connection that has idled for 50 ms. That time must follow the kill, because the backend checks
     * its locks in the background. A published port's proxy could pass the close on too late, so the test avoids it.
     */
    @Test
    void anIdleConnectionThatTheServerClosedIsNotUsed() throws Exception {
        LockBackend direct = new RedisLockProvider().open(server.directOptions(), Wait.TIME);
        try (Jedis admin = server.admin()) {
            granted(direct, TestAttempt.of("x"));
            admin.clientKill(ClientKillParams.clientKillParams().type(ClientType.NORMAL));
            Wait.pass(Duration.ofMillis(60));
            busy(direct, TestAttempt.of("x"));
        } finally {
            direct.close();
        }
    }

    @Test
    void aDeadlineThatHasPassedSendsNothing() throws Exception {
        BackendException e = catchThrowableOfType(
                BackendException.class, () -> backend.acquire(TestAttempt.of("x"), Wait.inMillis(-1)));
        assertThat(e.kind()).isEqualTo(BackendException.Kind.UNAVAILABLE);
        granted(other, TestAttempt.of("x"));
    }

    @Test
    void aClosedBackendIsUnavailableAndLeavesNothing() throws Exception {
        long before = server.connections();
        LockBackend third = open("");
        granted(third, TestAttempt.of("x"));
        third.close();
        assertThatThrownBy(() -> third.acquire(TestAttempt.of("y"), deadline()))
                .isInstanceOf(BackendException.class)
                .hasMessageContaining("closed");
        Wait.until("connections are closed", () -> server.connections() == before);
    }

    @Test
    @Tag("full")
    void surplusConnectionsAreClosed() throws Exception {
        List<CompletableFuture<Void>> all = new ArrayList<>();
        for (int i = 0; i < 16; i++) {
            String name = "n" + i;
            all.add(Background.start(() -> {
                for (int k = 0; k < 100; k++) {
                    granted(backend, TestAttempt.of(name)).release(deadline());
                }
                return null;
            }));
        }
        CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new)).join();
        assertThat(server.connections()).isGreaterThan(4);
        Wait.until("one connection for each of two clients is left", () -> server.connections() <= 2);
        granted(backend, TestAttempt.of("x"));
    }
}
