package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.shedlock.HoldfastLockProvider;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.LeaseOption;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks on every backend that the ShedLock adapter keeps a lock for {@code lockAtMostFor}, or warns at startup. */
@Tag("full")
class ShedLockBackendsIT {
    private static final Duration HOUR = Duration.ofHours(1);

    private final LockConfiguration job = new LockConfiguration(Instant.now(), "job", HOUR, Duration.ZERO);

    @ParameterizedTest
    @ValueSource(strings = {"redis", "postgresql", "mysql", "mongodb", "etcd"})
    void theServerKeepsTheLockForLockAtMostFor(String scheme) throws Exception {
        try (Servers servers = Servers.start(scheme);
                LoggedWarnings warnings = new LoggedWarnings(HoldfastLockProvider.class);
                LoggedWarnings clientWarnings = new LoggedWarnings(LockClient.class);
                LockClient client = LockProviders.open(servers.uri())) {
            SimpleLock lock = new HoldfastLockProvider(client).lock(job).orElseThrow();
            LockStatus.Holder holder =
                    client.inspect("job").orElseThrow().holder().orElseThrow();
            assertThat(remaining(servers, "job", holder)).isBetween(HOUR, HOUR.plusMinutes(1));

            lock = lock.extend(HOUR.multipliedBy(2), Duration.ZERO).orElseThrow();
            // The revocation stands in for an expiry during an outage.
            assertThat(client.revoke("job", holder.id())).isTrue();
            try (LockClient rival = LockProviders.open(servers.uri())) {
                assertThat(new HoldfastLockProvider(rival).lock(job)).isEmpty();
            }
            assertThat(warnings.messages()).isEmpty();

            LockStatus.Holder extension =
                    client.inspect("job:extension-1").orElseThrow().holder().orElseThrow();
            assertThat(remaining(servers, "job:extension-1", extension)).isGreaterThan(HOUR.plusMinutes(55));
            assertThat(client.revoke("job:extension-1", extension.id())).isTrue();
            assertThat(lock.extend(HOUR, Duration.ZERO)).isEmpty();
            Wait.until(
                    "the loss is logged",
                    () -> clientWarnings.messages().stream()
                            .anyMatch(line -> line.matches(".*job:extension-1.* was lost.*")));
            assertThat(warnings.messages()).isEmpty();
        }
    }

    @ParameterizedTest
    @CsvSource({"redlock, longest lease is 20 s", "zookeeper, session", "mysql-named, connection"})
    void otherBackendsWarnAtStartupAndStillLock(String scheme, String reason) throws Exception {
        try (Servers servers = Servers.start(scheme);
                LoggedWarnings warnings = new LoggedWarnings(HoldfastLockProvider.class);
                LockClient client = LockProviders.open(servers.uri())) {
            HoldfastLockProvider provider = new HoldfastLockProvider(client);
            assertThat(warnings.messages()).singleElement().asString().contains("lockAtMostFor", reason);
            assertThat(warnings.messages().get(0).contains("the lease table")).isEqualTo(scheme.equals("mysql-named"));

            // A new Redlock node does not vote at once.
            client.run(LockRequest.of("ready").waitUpTo(Duration.ofMinutes(1)), lease -> {});
            SimpleLock lock = provider.lock(job).orElseThrow();
            lock.extend(HOUR, Duration.ZERO).orElseThrow().unlock();
            assertThat(warnings.messages()).hasSize(1).noneMatch(message -> message.contains(":test@"));
        }
    }

    /** Returns how long the server keeps the lock. An inspection on etcd omits that time, so this reads the key's lease. */
    private static Duration remaining(Servers servers, String name, LockStatus.Holder holder) throws Exception {
        if (!servers.uri().startsWith("etcd:")) {
            return holder.remaining().orElseThrow();
        }
        try (Client etcd = Client.builder()
                .endpoints(servers.uri().replace("etcd:", "http:"))
                .build()) {
            ByteSequence key = ByteSequence.from("holdfast/lock/" + name + "/" + holder.id(), StandardCharsets.UTF_8);
            long lease = etcd.getKVClient().get(key).get().getKvs().get(0).getLease();
            return Duration.ofSeconds(etcd.getLeaseClient()
                    .timeToLive(lease, LeaseOption.DEFAULT)
                    .get()
                    .getTTL());
        }
    }
}
