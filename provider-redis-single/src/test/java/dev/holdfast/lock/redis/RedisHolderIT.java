package dev.holdfast.lock.redis;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.testing.HolderScenario;
import dev.holdfast.lock.testing.redis.TransportScenario;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that trouble in the holder's own process does not cost it a lock unnoticed. */
@Tag("alone")
class RedisHolderIT {
    private final TestServer server = TestServer.shared();
    private final List<ApplicationClient> applications = new ArrayList<>();

    @AfterEach
    void close() {
        applications.forEach(ApplicationClient::close);
    }

    @Test
    @Tag("full")
    void aFullHeapEndsNoRenewalForGood() throws Exception {
        HolderScenario.FULL_HEAP.assertSurvived(server.uri());
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource(names = {"STARVED_CARRIER", "MANY_WAITERS"})
    void busyCallersCostNoLease(HolderScenario scenario) throws Exception {
        scenario.assertSurvived(server.uri());
    }

    @ParameterizedTest
    @ValueSource(strings = {"pool-size=1", "pool-size=16", "RedisClient", "Lettuce", "Redisson"})
    @Tag("full")
    void theClientRecoversFromFailingTasks(String transport) throws Exception {
        run(TransportScenario.FAILING_TASKS, transport);
    }

    @ParameterizedTest
    @ValueSource(strings = {"pool-size=1", "pool-size=16", "RedisClient", "Lettuce", "Redisson"})
    void renewalsDoNotWaitForSuspendedCallers(String transport) throws Exception {
        run(TransportScenario.SUSPENDED_CALLERS, transport);
    }

    @ParameterizedTest
    @ValueSource(strings = {"pool-size=1", "RedisClient", "Lettuce", "Redisson"})
    void aRenewalOvertakesQueuedAcquires(String transport) throws Exception {
        run(TransportScenario.QUEUED_ACQUIRES, transport);
    }

    /** @param transport an option of the provider's own connections, or the type of an application's client */
    private void run(TransportScenario scenario, String transport) throws Exception {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port());
        scenario.assertSurvived(List.of(address), (proxies, timeout, time) -> {
            String query = "?operation-timeout=" + timeout.toSeconds() + "s";
            if (transport.contains("=")) {
                // A host name needs a background task for its lookup.
                String uri = "redis://localhost:" + proxies.get(0).getPort() + query + "&" + transport;
                return new RedisLockProvider().open(LockOptions.parse(uri), time);
            }
            ApplicationClient application = ApplicationClient.create(transport, RedisTopology.SINGLE, proxies);
            applications.add(application);
            // The first connection loads the library, which may take longer than the timeout.
            application.use().call();
            return application.provider().open(LockOptions.parse("redis:" + query), time);
        });
    }
}
