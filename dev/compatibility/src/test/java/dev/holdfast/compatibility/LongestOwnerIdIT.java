package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Every backend that stores owner IDs handles one of 64 characters. The test calls the backend directly, because a
 * client reaches that length only after 36^9 acquisitions.
 */
@Tag("full")
class LongestOwnerIdIT {
    /** Looks like the end of a ZooKeeper contender, and ends like a Redis token. */
    private static final String LABEL = "host.4711.jobs-lock-0000000001";

    private static final String LOCK = "x";
    private static final Duration LEASE = Duration.ofSeconds(20);

    @ParameterizedTest
    @CsvSource({
        "redis, ''",
        "redis, ?fair=true",
        "redis, ?layout=redisson",
        "redlock, ''",
        "zookeeper, ''",
        "etcd, ''",
        "mysql, ''",
        "postgresql, ''",
        "mongodb, ''"
    })
    void isStoredShownRenewedReleasedAndRevoked(String scheme, String query) throws Exception {
        try (Servers servers = Servers.start(scheme).with(query);
                LockClient operator = LockProviders.open(servers.uri())) {
            // A new Redlock node does not vote at once.
            operator.run(LockRequest.of("ready").waitUpTo(Duration.ofMinutes(1)), lease -> {});
            LockProvider provider = LockProviders.all().stream()
                    .filter(candidate -> candidate.scheme().equals(scheme))
                    .findFirst()
                    .orElseThrow();
            LockBackend backend = provider.open(provider.normalize(LockOptions.parse(servers.uri())), Wait.TIME);
            try {
                Hold first = acquire(backend, ownerId(1));
                LockStatus status = operator.inspect(LOCK).orElseThrow();
                LockStatus.Holder holder = status.holder().orElseThrow();
                assertThat(holder.id()).isEqualTo(ownerId(1)).hasSize(64);
                assertThat(holder.label()).hasValue(LABEL);
                assertThat(holder.token()).isEqualTo(first.token());
                if (!query.endsWith("redisson")) {
                    List<LockStatus> held = operator.heldLocks().orElseThrow();
                    assertThat(held)
                            .map(lock -> lock.holder().orElseThrow().id())
                            .contains(ownerId(1));
                }
                assertThat(operator.tryAcquire(LockRequest.of(LOCK).waitUpTo(Duration.ZERO)))
                        .isEmpty();
                assertThat(first.renew(LEASE, Wait.in(LEASE))).isInstanceOf(HoldState.Held.class);
                assertThat(first.release(Wait.in(LEASE))).isEqualTo(ReleaseOutcome.RELEASED);

                var unused = acquire(backend, ownerId(2));
                assertThat(operator.revoke(LOCK, ownerId(1))).isFalse();
                assertThat(operator.revoke(LOCK, ownerId(2).substring(0, 63))).isFalse();
                assertThat(operator.revoke(LOCK, ownerId(2))).isTrue();
                assertThat(operator.inspect(LOCK).orElseThrow().holder()).isEmpty();
            } finally {
                backend.close();
            }
        }
    }

    private static String ownerId(int serial) {
        return "-client_0123456789abcd.zzzzzzzzz" + serial + "." + LABEL;
    }

    private static Hold acquire(LockBackend backend, String ownerId) throws Exception {
        TestAttempt attempt = new TestAttempt(LOCK, ownerId, LEASE);
        long deadline = Wait.in(LEASE);
        while (true) {
            AcquireResult result = backend.acquire(attempt, deadline);
            if (result instanceof AcquireResult.Queued queued) {
                result = queued.place().await(deadline);
            }
            if (result instanceof AcquireResult.Granted granted) {
                return granted.hold();
            }
            assertThat(deadline - Wait.TIME.nanoTime())
                    .as("time left for the grant")
                    .isPositive();
            Wait.pass(Duration.ofMillis(50));
        }
    }
}
