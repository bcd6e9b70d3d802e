package dev.holdfast.lock.tck.nodes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class LinkTest {
    /** Starts an echo server that records the bytes it receives. */
    private final ServerSocket server = listen();

    private final List<Byte> came = new CopyOnWriteArrayList<>();
    private final Link link =
            Link.to(() -> new InetSocketAddress(InetAddress.getLoopbackAddress(), server.getLocalPort()));

    private static ServerSocket listen() {
        try {
            return new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @BeforeEach
    void serve() {
        daemon(() -> {
            while (true) {
                Socket socket = server.accept();
                daemon(() -> {
                    for (int b; (b = socket.getInputStream().read()) >= 0; ) {
                        came.add((byte) b);
                        socket.getOutputStream().write(b);
                    }
                    socket.close();
                });
            }
        });
    }

    private interface Body {
        void run() throws IOException;
    }

    private static void daemon(Body body) {
        Thread thread = new Thread(() -> {
            try {
                body.run();
            } catch (IOException e) {
                // The test is over, or the connection was cut.
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    @AfterEach
    void end() throws IOException {
        link.close();
        server.close();
    }

    private Socket open() throws IOException {
        Socket socket = new Socket();
        socket.connect(link.address());
        socket.setSoTimeout(5000);
        return socket;
    }

    private static void send(Socket socket, int b) throws IOException {
        socket.getOutputStream().write(b);
    }

    private static int roundTrip(Socket socket, int b) throws IOException {
        send(socket, b);
        return socket.getInputStream().read();
    }

    private static void assertNoResponse(Socket socket) throws IOException {
        socket.setSoTimeout(80);
        assertThatThrownBy(() -> socket.getInputStream().read()).isInstanceOf(SocketTimeoutException.class);
        socket.setSoTimeout(5000);
    }

    private static void until(BooleanSupplier condition) {
        long limit = System.nanoTime() + Duration.ofSeconds(5).toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime() - limit)
                    .as("the condition is met before the timeout")
                    .isNegative();
            LockSupport.parkNanos(1_000_000);
        }
    }

    @Test
    void portOfAClosedLinkIsNotUsedAgainSoon() {
        List<Integer> ports = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            try (Link closed = Link.to(() -> new InetSocketAddress(InetAddress.getLoopbackAddress(), 1))) {
                ports.add(closed.address().getPort());
            }
        }
        assertThat(ports).doesNotHaveDuplicates();
    }

    @Test
    void forwardsDataAndCountsConnections() throws IOException {
        try (Socket a = open();
                Socket b = open()) {
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            assertThat(roundTrip(b, 2)).isEqualTo(2);
            assertThat(link.connections()).isEqualTo(2);
        }
        until(() -> link.connections() == 0);
    }

    @Test
    void gateForOneRequestBlocksOnlyThatConnection() throws IOException {
        try (Socket a = open();
                Socket b = open()) {
            RequestGate gate = RequestGate.holdingOnly(1);
            link.holdRequestsAt(gate);
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            send(a, 2);
            until(() -> gate.seen() == 2);
            send(a, 3);
            assertThat(roundTrip(b, 4)).isEqualTo(4);
            assertThat(came).containsExactly((byte) 1, (byte) 4);
            link.deliver();
            assertThat(a.getInputStream().readNBytes(2)).containsExactly(2, 3);
        }
    }

    @Test
    void holdBlocksTrafficWithoutLosingData() throws IOException {
        try (Socket a = open()) {
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            link.hold();
            send(a, 2);
            assertNoResponse(a);
            assertThat(came).containsExactly((byte) 1);
            long from = System.nanoTime();
            link.deliver();
            assertThat(Duration.ofNanos(System.nanoTime() - from))
                    .as("deliver() returns at once during hold()")
                    .isLessThan(Duration.ofSeconds(4));
            try (Socket late = open()) {
                send(late, 9);
                assertNoResponse(late);
                link.mend();
                assertThat(late.getInputStream().read()).isEqualTo(9);
            }
            assertThat(a.getInputStream().read()).isEqualTo(2);
        }
    }

    @Test
    void dataSentBeforeCloseIsForwardedAfterHold() throws IOException {
        try (Socket a = open()) {
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            link.hold();
            send(a, 2);
            assertNoResponse(a);
        }
        link.mend();
        until(() -> came.contains((byte) 2));
    }

    @Test
    void cutResetsOldAndNewConnections() throws IOException {
        try (Socket a = open()) {
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            link.cut();
            assertThatThrownBy(() -> roundTrip(a, 2)).isInstanceOf(IOException.class);
            assertThat(link.connections()).isZero();
        }
        try (Socket b = open()) {
            assertThatThrownBy(() -> {
                        if (roundTrip(b, 3) < 0) {
                            throw new IOException("closed");
                        }
                    })
                    .isInstanceOf(IOException.class);
        } catch (IOException refused) {
            assertThat(refused).hasMessageContaining("reset");
        }
        link.mend();
        try (Socket c = open()) {
            assertThat(roundTrip(c, 4)).isEqualTo(4);
        }
        assertThat(came).containsExactly((byte) 1, (byte) 4);
    }

    @Test
    void delayAppliesInBothDirections() throws IOException {
        link.delay(Duration.ofMillis(60));
        try (Socket a = open()) {
            for (int i = 0; i < 2; i++) {
                long from = System.nanoTime();
                assertThat(roundTrip(a, i)).isEqualTo(i);
                assertThat(Duration.ofNanos(System.nanoTime() - from)).isGreaterThan(Duration.ofMillis(119));
            }
        }
    }

    @Test
    void droppedReplyExecutesTheRequestAndSilencesTheConnection() throws IOException {
        try (Socket a = open();
                Socket b = open()) {
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            link.dropNextReply();
            send(a, 2);
            until(() -> link.droppedBytes() == 1);
            assertNoResponse(a);
            assertThat(came).contains((byte) 2);
            assertThat(link.droppedBytes()).isEqualTo(1);
            assertThat(roundTrip(b, 3)).as("only one response is dropped").isEqualTo(3);
            send(a, 4);
            assertNoResponse(a);
            link.mend();
            assertThatThrownBy(() -> {
                        if (a.getInputStream().read() < 0) {
                            throw new IOException("closed");
                        }
                    })
                    .isInstanceOf(IOException.class);
        }
    }

    @Test
    void delayedRequestArrivesAfterTheClientCloses() throws IOException {
        try (Socket a = open();
                Socket b = open()) {
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            link.delayNextRequest();
            send(a, 2);
            until(() -> link.delayedBytes() == 1);
            assertNoResponse(a);
            assertThat(roundTrip(b, 3)).as("other connections are not delayed").isEqualTo(3);
            a.close();
            assertThat(came).doesNotContain((byte) 2);
            assertThat(link.delayedBytes()).isEqualTo(1);
            link.deliver();
            until(() -> came.contains((byte) 2));
            assertThat(roundTrip(b, 4)).isEqualTo(4);
        }
        until(() -> link.connections() == 0);
    }

    @Test
    void followsAServerWhoseAddressChanges() throws IOException {
        try (ServerSocket other = listen();
                Link moving = Link.to(() -> new InetSocketAddress(
                        InetAddress.getLoopbackAddress(),
                        came.isEmpty() ? server.getLocalPort() : other.getLocalPort()))) {
            try (Socket a = new Socket()) {
                a.connect(moving.address());
                assertThat(roundTrip(a, 7)).isEqualTo(7);
            }
            try (Socket b = new Socket()) {
                b.connect(moving.address());
                try (Socket accepted = other.accept()) {
                    send(b, 8);
                    assertThat(accepted.getInputStream().read()).isEqualTo(8);
                }
            }
        }
    }

    @Test
    void gateHoldsBackLaterRequestsOnAllConnectionsEvenAfterTheyAreClosed() throws IOException {
        RequestGate gate = new RequestGate(1, false);
        link.holdRequestsAt(gate);
        try (Socket a = open()) {
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            send(a, 2);
            assertNoResponse(a);
        }
        try (Socket b = open()) {
            send(b, 3);
            until(() -> gate.seen() == 3);
            assertNoResponse(b);
            assertThat(came).containsExactly((byte) 1);
            link.deliver();
            assertThat(b.getInputStream().read()).isEqualTo(3);
        }
        until(() -> came.contains((byte) 2));
    }

    @Test
    void partialGateHoldsBackOnlyTheLastByteUntilTheNextGate() throws IOException {
        link.holdRequestsAt(new RequestGate(0, true));
        try (Socket a = open()) {
            a.getOutputStream().write(new byte[] {1, 2, 3});
            assertThat(a.getInputStream().readNBytes(2)).containsExactly(1, 2);
            assertNoResponse(a);
            link.holdRequestsAt(new RequestGate(0, false));
            assertThat(a.getInputStream().read()).isEqualTo(3);
            send(a, 4);
            assertNoResponse(a);
        }
    }

    @Test
    void heldRequestsOfTheLatestDelayOutlastTheirDelivery() throws IOException {
        byte[] request = "*2\r\n$3\r\nDEL\r\n$5\r\ntck-1\r\n".getBytes(StandardCharsets.US_ASCII);
        try (Socket a = open()) {
            link.holdRequestsAt(new RequestGate(1, true));
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            a.getOutputStream().write(request);
            until(() -> !link.heldRequests().isEmpty());
            link.holdRequestsAt(new RequestGate(0, false));
            link.deliver();
            assertThat(a.getInputStream().readNBytes(request.length)).isEqualTo(request);
            assertThat(link.heldRequests()).containsExactly("DEL tck-1");
            link.delayNextRequest();
            a.getOutputStream().write(new byte[] {1, 2});
            until(() -> !link.heldRequests().isEmpty());
            assertThat(link.heldRequests()).singleElement().asString().startsWith("2 bytes, not shown");
        }
    }

    @Test
    void droppedConnectionStaysSilentWhileANewOneWorks() throws IOException {
        try (Socket a = open()) {
            assertThat(roundTrip(a, 1)).isEqualTo(1);
            link.dropConnections();
            send(a, 2);
            assertNoResponse(a);
            try (Socket b = open()) {
                assertThat(roundTrip(b, 3)).isEqualTo(3);
            }
            assertThat(came).containsExactly((byte) 1, (byte) 3);
        }
    }
}
