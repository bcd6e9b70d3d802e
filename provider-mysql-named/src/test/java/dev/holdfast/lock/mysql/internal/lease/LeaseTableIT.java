package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.mysql.Intercepted;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the lease table on MySQL. */
class LeaseTableIT {
    @Nested
    class Schema extends LeaseSchemaContract {
        Schema() {
            super(TestServer.shared());
        }
    }

    @Nested
    class Modes extends ModesContract {
        Modes() {
            super(TestServer.shared());
        }
    }

    @Nested
    class Connections extends LeaseConnectionsContract {
        Connections() {
            super(TestServer.shared(), "mysql");
        }
    }

    @Nested
    class Batches extends LeaseBatchContract {
        Batches() {
            super(TestServer.shared(), "mysql");
        }
    }

    @Test
    void tablesAreCheckedOnThePrimary() throws Exception {
        TestServer primary = TestServer.shared();
        primary.run("DROP TABLE IF EXISTS holdfast_token");
        try (Connection replica = TestServer.second().admin();
                LockClient client = LeaseTableFixture.open(Intercepted.readsFrom(replica, primary.dataSource()))) {
            assertThat(LeaseTableFixture.tokenOf(client, LeaseTableFixture.JOB)).isPositive();
        } finally {
            primary.run("DROP TABLE IF EXISTS holdfast_lease, holdfast_lease_floor");
        }
    }

    @Test
    @Tag("full")
    void clientFollowsItsAddressToAnotherServerWhileTheOldOneStillResponds() throws Exception {
        try (TestServer first = TestServer.with();
                TestServer second = TestServer.with()) {
            AtomicReference<TestServer> primary = new AtomicReference<>(first);
            try (Link link = Link.to(() -> primary.get().address());
                    LockClient client = LeaseTableFixture.open(TestServer.options(link.address()));
                    LockClient rival = LeaseTableFixture.open(second.options());
                    Lease held = rival.acquire(LeaseTableFixture.JOB)) {
                primary.set(second);
                Wait.until(
                        "the client sees the rival's lock",
                        () -> client.inspect(held.name())
                                .flatMap(LockStatus::holder)
                                .isPresent());
                assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
            }
        }
    }
}
