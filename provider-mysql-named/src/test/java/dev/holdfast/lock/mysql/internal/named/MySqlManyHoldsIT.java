package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.LEASE;
import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Wait;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Renews thousands of short leases, which needs the whole machine. */
@Tag("full")
@Tag("alone")
class MySqlManyHoldsIT {
    /** the option {@code sessions} bounds the number of sessions, and every lock stays exclusive. */
    @Test
    void manyHoldsShareFewSessions() throws Exception {
        int count = Profile.current().rounds(300, 10_000);
        try (TestServer server = TestServer.with();
                LockClient a = open(server.options().option("sessions", "3"));
                LockClient b = open(server.options())) {
            long before = server.sessions();
            List<Lease> held = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                held.add(a.acquire(request("many-" + i)));
            }
            assertThat(server.sessions() - before).isLessThanOrEqualTo(3);
            // Outlast the lease, so that every lock needs renewals.
            Wait.pass(LEASE.plus(LEASE.dividedBy(2)));
            assertThat(held).allMatch(Lease::isHeld);
            for (int i = 0; i < count; i += count / 30) {
                assertThat(b.tryAcquire(request("many-" + i))).isEmpty();
            }
            for (Lease lease : held) {
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
            }
            assertThat(server.locks()).isZero();
        }
    }
}
