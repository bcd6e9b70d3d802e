package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.tck.internal.runner.UriHarness;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests on which links the command-line harness injects a fault. */
@Timeout(60)
class UriRouteTest {
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void faultAwaitsTheClientAtTheNextServerUnlessItHasASession(boolean session) throws Exception {
        Duration second = Duration.ofSeconds(1);
        var timing = new UriHarness.Timing(second, second, session ? second : Duration.ZERO, List.of());
        try (ServerSocket first = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
                ServerSocket next = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
            String uri = "memory://127.0.0.1:" + first.getLocalPort() + ",127.0.0.1:" + next.getLocalPort();
            try (var route =
                            (LinkRoute) new UriHarness(new MemoryLockProvider(), uri, timing, false, Map.of()).route();
                    Socket inUse = send(route.links().get(0));
                    Socket served = first.accept()) {
                assertThat(served.getInputStream().read()).isEqualTo('x');
                route.delayNextRequest();

                try (Socket repeated = send(route.links().get(1));
                        Socket reached = next.accept()) {
                    while (route.heldRequests().isEmpty()
                            && reached.getInputStream().available() == 0) {
                        Thread.sleep(1);
                    }
                    assertThat(route.heldRequests()).hasSize(session ? 0 : 1);
                }
            }
        }
    }

    private static Socket send(Link link) throws IOException {
        Socket socket =
                new Socket(link.address().getHostString(), link.address().getPort());
        socket.getOutputStream().write('x');
        return socket;
    }
}
