package dev.holdfast.lock.redlock;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.HolderScenario;
import dev.holdfast.lock.testing.redis.TransportScenario;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Trouble in the holder's own process does not cost it a lock unnoticed. */
@Tag("full")
@Tag("alone")
class RedlockHolderIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    private static List<InetSocketAddress> addresses() {
        return IntStream.range(0, servers.size())
                .mapToObj(node -> servers.node(node).published())
                .toList();
    }

    @ParameterizedTest
    @EnumSource
    void theHolderSurvives(HolderScenario scenario) throws Exception {
        String hosts = addresses().stream()
                .map(address -> address.getHostString() + ":" + address.getPort())
                .collect(Collectors.joining(","));
        scenario.assertSurvived("redlock://" + hosts + "?max-lease=100s");
    }

    @ParameterizedTest
    @EnumSource
    void renewalsContinue(TransportScenario scenario) throws Exception {
        scenario.assertSurvived(addresses(), (proxies, timeout, time) -> {
            LockOptions options = RedisNodes.options(
                    proxies,
                    "operation-timeout=" + timeout.toMillis() + "ms",
                    "node-timeout=" + timeout.toMillis() / 10 + "ms");
            return new RedlockLockProvider().open(options, time);
        });
    }
}
