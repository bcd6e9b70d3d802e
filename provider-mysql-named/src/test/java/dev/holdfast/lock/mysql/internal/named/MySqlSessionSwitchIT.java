package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests proxies and drivers that silently move a connection to another server session. */
class MySqlSessionSwitchIT {
    private final TestServer server = TestServer.shared();

    /** the proxy switches sessions early, during open or the first acquire. */
    @Test
    void multiplexingDataSourceIsRefused() throws Exception {
        // A new session needs only five statements for a grant, which is valid if all of them are pinned.
        for (int pinned = 0; pinned < 5; pinned++) {
            DataSource source = new Multiplexer(server.dataSource(), pinned).source();
            LockRefusedException refused = catchThrowableOfType(LockRefusedException.class, () -> {
                try (LockClient a = open(source)) {
                    a.acquire(request("mixed"));
                }
            });
            assertThat(refused.getMessage()).containsAnyOf("multiplexing", MySqlCounter.TABLE);
        }
        Wait.until("the lock is free", () -> server.isFree("mixed"));
    }

    /** the proxy switches sessions while a lock is held. The long lease leaves the discovery to the session's watch. */
    @ParameterizedTest
    @ValueSource(strings = {"PT3S", "PT10M"})
    void leaseIsLostWhenItsSessionIsSwitched(Duration lease) throws Exception {
        Multiplexer proxy = new Multiplexer(server.dataSource(), 1000);
        try (LockClient a = open(proxy.source())) {
            Lease held = a.acquire(request("moved").lease(lease));
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            held.onLost(loss::complete);
            proxy.unpin();
            Wait.until("A is notified", loss::isDone);
            assertThat(loss.join().detail()).contains("multiplexing");
        }
        Wait.until("the lock is free", () -> server.isFree("moved"));
    }

    /** */
    @Test
    void automaticReconnectDoesNotHideALoss() throws Exception {
        DataSource source = TestServer.dataSource(server.address(), "&autoReconnect=true");
        try (LockClient a = open(source);
                LockClient b = open()) {
            Lease held = a.acquire(request("reconnect"));
            server.killHolder("reconnect");
            Lease next = b.acquire(request("reconnect"));
            Wait.until("A notices the loss", () -> !held.isHeld());
            assertThat(held.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
            assertThat(next.isHeld()).isTrue();
            assertThat(next.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }
}
