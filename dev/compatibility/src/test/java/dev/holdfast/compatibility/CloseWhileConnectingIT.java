package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A lazy client that is closed at any request of its connection attempt leaves no connection open, whether the
 * server responds afterwards or stays silent.
 */
@Tag("full")
class CloseWhileConnectingIT {
    @ParameterizedTest
    @ValueSource(strings = {"redis", "redlock", "zookeeper", "etcd", "mysql", "mysql-named", "postgresql", "mongodb"})
    void noConnectionStaysOpen(String scheme) throws Exception {
        LockProvider provider = Servers.provider(scheme.replace("-named", ""));
        List<LinkRoute> routes = new ArrayList<>();
        try (Servers servers = Servers.start(scheme)) {
            // On a busy machine, loading a client library can take longer than the operation timeout.
            LockProviders.open(servers.uri()).close();
            for (int requests = 0; ; requests++) {
                LinkRoute slow = LinkRoute.to(provider, servers.nodes(), hosts -> lazy(servers, hosts));
                LinkRoute silent = LinkRoute.to(provider, servers.nodes(), hosts -> lazy(servers, hosts));
                routes.addAll(List.of(slow, silent));
                boolean wasPending = closeAfter(requests, slow);
                slow.deliver();
                if (!wasPending) {
                    break;
                }
                closeAfter(requests, silent);
            }

            assertThat(routes).hasSizeGreaterThan(2);
            for (LinkRoute each : routes) {
                Wait.until("route " + routes.indexOf(each) + " has no connection", () -> each.connections() == 0);
            }
        } finally {
            routes.forEach(LinkRoute::close);
        }
    }

    private static LockOptions.Builder lazy(Servers servers, List<InetSocketAddress> hosts) {
        String proxies = hosts.stream().map(LockOptions::show).collect(Collectors.joining(","));
        return LockOptions.parse(servers.uri().replaceFirst("(://(?:.*@)?)[^/?]+", "$1" + proxies)).toBuilder()
                .option("connect", "lazy")
                .option("operation-timeout", "3s");
    }

    /** Closes a client after this many requests. Returns false if the client needed no further request. */
    private static boolean closeAfter(int requests, LinkRoute route) throws Exception {
        route.holdRequestsAfter(requests, false);
        try (LockClient client =
                LockClient.open(route.provider(), route.options().build())) {
            var call = Background.start(() -> client.inspect("x"));
            Wait.until(
                    "a request is held back, or the call has ended",
                    () -> route.requestsSeen() > requests || call.isDone());
            assertThat(call).isNotCompletedExceptionally();
            return !call.isDone();
        }
    }
}
