package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.Auth;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.auth.Permission;
import io.etcd.jetcd.options.CompactOption;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Checks the client on servers that reject some requests: with a full database, and after a change of roles. */
class EtcdServerStatesIT {
    private static final Duration LONG_WAIT = Duration.ofMinutes(1);

    @Test
    void operatorCanListAndRevokeLocksInAFullDatabase() throws Exception {
        try (TestCluster server = TestCluster.of(1, "--quota-backend-bytes=1000000");
                Clients clients = new Clients()) {
            LockClient application = clients.open(server);
            Lease held = application.acquire(LockRequest.of("a"));
            Lease other = application.acquire(LockRequest.of("b"));
            // Small writes take the database file past the quota, as locks do.
            assertThatThrownBy(() -> {
                        for (int i = 0; i < 1000; i++) {
                            server.admin(admin -> admin.getKVClient()
                                    .put(TestCluster.bytes("filler"), ByteSequence.from(new byte[200_000])));
                        }
                    })
                    .hasMessageContaining("database space exceeded");

            LockBackend backend = clients.backend(new EtcdLockProvider(), server.options(""));
            Inspection inspection = (Inspection) backend;
            assertThat(inspection.heldLocks(Wait.inMillis(5000)).orElseThrow())
                    .extracting(LockStatus::name)
                    .containsExactlyInAnyOrder("a", "b");
            LockStatus status = inspection.inspect(held.name(), Wait.inMillis(5000));
            assertThat(inspection.revoke("a", status.holder().orElseThrow().id(), Wait.inMillis(5000)))
                    .isTrue();
            assertThat(other.release()).isEqualTo(ReleaseOutcome.RELEASED);

            LockClient late = clients.open(server);
            assertThatThrownBy(() -> late.tryAcquire(LockRequest.of("a")))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("defragment");
            var waiter = Background.start(() -> late.acquire(LockRequest.of("a").waitUpTo(LONG_WAIT)));
            long revision = server.admin(admin -> admin.getKVClient().get(TestCluster.bytes("x")))
                    .getHeader()
                    .getRevision();
            server.admin(admin -> admin.getKVClient()
                    .compact(
                            revision,
                            CompactOption.builder().withCompactPhysical(true).build()));
            server.admin(admin -> admin.getMaintenanceClient()
                    .defragmentMember(
                            MemberSelector.target(LockOptions.show(server.node().published()))));
            for (var alarm : server.admin(admin -> admin.getMaintenanceClient().listAlarms())
                    .getAlarms()) {
                server.admin(admin -> admin.getMaintenanceClient().alarmDisarm(alarm));
            }
            assertThat(waiter.get(20, TimeUnit.SECONDS).token()).isGreaterThan(other.token());
        }
    }

    @Test
    void holderAndWaiterOutliveRoleChangesUnderJwt() throws Exception {
        try (TestCluster server = TestCluster.withFile(
                        "/jwt.key",
                        "a signing key for this test only",
                        "--bcrypt-cost=4",
                        "--auth-token=jwt,sign-method=HS256,priv-key=/jwt.key");
                Clients clients = new Clients()) {
            try (Client admin = TestCluster.client(server.nodes())) {
                Auth auth = admin.getAuthClient();
                EtcdSecurityIT.user(auth, "root", "secret", "root");
                auth.roleAdd(TestCluster.bytes("locks")).get(5, TimeUnit.SECONDS);
                auth.roleGrantPermission(
                                TestCluster.bytes("locks"),
                                TestCluster.bytes("holdfast/"),
                                TestCluster.bytes("holdfast0"),
                                Permission.Type.READWRITE)
                        .get(5, TimeUnit.SECONDS);
                EtcdSecurityIT.user(auth, "app", "secret", "locks");
                auth.authEnable().get(5, TimeUnit.SECONDS);
            }
            LockOptions options =
                    server.builder().user("app").password("secret").build();
            LockRequest request = LockRequest.of("x").lease(Duration.ofSeconds(4));
            LockClient holder = clients.open(options);
            LockClient other = clients.open(server.builder()
                    .option("user", "app")
                    .option("password", "secret")
                    .build());
            Lease held = holder.acquire(request);
            var waiter = Background.start(() -> other.acquire(request.waitUpTo(LONG_WAIT)));
            Wait.until(
                    "the waiter is queued",
                    () -> holder.inspect("x")
                                    .orElseThrow()
                                    .waiters()
                                    .orElseThrow()
                                    .size()
                            == 1);
            for (int i = 0; i < 2; i++) {
                // Any change to users or roles outdates all tokens.
                try (Client admin = TestCluster.clientBuilder(server.nodes())
                        .user(TestCluster.bytes("root"))
                        .password(TestCluster.bytes("secret"))
                        .build()) {
                    admin.getAuthClient().roleAdd(TestCluster.bytes("role" + i)).get(5, TimeUnit.SECONDS);
                }
                Clients.awaitRenewal(held);
            }
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(waiter.get(20, TimeUnit.SECONDS).release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }
}
