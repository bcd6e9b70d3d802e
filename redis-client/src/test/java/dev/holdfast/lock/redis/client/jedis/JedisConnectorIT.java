package dev.holdfast.lock.redis.client.jedis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.redis.client.RedisEndpoint;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.RedisClient;

/** Tests how the connector reports and replaces connections, orders requests and keeps its subscriptions. */
class JedisConnectorIT {
    private static final RedisScript APPEND = new RedisScript(JedisConnectorIT.class, "append", 1);

    private static Node server;
    private static RedisClient admin;

    @BeforeAll
    static void start() {
        server = Node.of("redis", "redis:8.0", 6379, Ready.answering("PING\r\n", "+PONG"), container -> {})
                .start();
        admin = RedisClient.create("127.0.0.1", server.published().getPort());
    }

    @AfterAll
    static void stop() {
        admin.close();
        server.close();
    }

    private static ConnectionSource pool(int port) {
        return new OwnConnectionPool(new RedisEndpoint("127.0.0.1", port, 2), Wait.TIME);
    }

    private static JedisConnector connector(ConnectionSource source) {
        return new JedisConnector(source, Wait.TIME, Duration.ofSeconds(5).toNanos());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aNewConnectionIsReportedOnceBeforeItsFirstUseAndAProbeIsNot(boolean shared) throws Exception {
        int port = server.published().getPort();
        try (RedisClient application = RedisClient.create("127.0.0.1", port)) {
            ConnectionSource source = shared ? new SharedConnectionPool(application, Wait.TIME) : pool(port);
            JedisConnector connector = connector(source);
            AtomicInteger reported = new AtomicInteger();
            connector.onConnectionChange(reported::incrementAndGet);
            try {
                assertThat(connector
                                .readServerInfo(List.of(), Wait.inMillis(5000))
                                .info())
                        .containsKey("run_id");
                assertThat(reported).hasValue(0);

                JedisConnection first = source.borrow(Wait.inMillis(5000));
                assertThat(reported).hasValue(1);
                JedisConnection second = source.borrow(Wait.inMillis(5000));
                assertThat(reported).hasValue(2);
                source.giveBack(first);
                source.giveBack(second);

                connector.publish("channel", Wait.inMillis(5000));
                assertThat(reported).hasValue(2);
            } finally {
                connector.close();
            }
        }
    }

    private static String append(JedisConnector connector, String key, String text) throws Exception {
        Object value = connector
                .run(APPEND, Wait.inMillis(20_000), key.getBytes(UTF_8), text.getBytes(UTF_8))
                .value();
        return new String((byte[]) value, UTF_8);
    }

    @Test
    void aCallDoesNotOvertakeThePipelinedRequestOfAnInterruptedCaller() throws Exception {
        try (Link link = Link.to(server::address)) {
            ConnectionSource source = pool(link.address().getPort());
            JedisConnector connector = connector(source);
            try {
                JedisConnection first = source.borrow(Wait.inMillis(5000));
                source.giveBack(source.borrow(Wait.inMillis(5000)));
                source.giveBack(first);
                // This call takes the only exclusive slot, so the next one is pipelined.
                link.delayNextRequest();
                CompletableFuture<String> exclusive = Background.start(() -> append(connector, "other", "x"));
                Wait.until("the exclusive call is delayed", () -> link.delayedBytes() > 0);
                long delayed = link.delayedBytes();
                link.delayNextRequest();
                CompletableFuture<Throwable> thrown = new CompletableFuture<>();
                Thread caller = new Thread(() -> thrown.complete(catchThrowable(() -> append(connector, "log", "1"))));
                caller.start();
                Wait.until("the pipelined call is delayed", () -> link.delayedBytes() > delayed);
                caller.interrupt();
                assertThat(thrown.get(20, TimeUnit.SECONDS)).isInstanceOf(InterruptedException.class);
                first.abort();
                assertThat(exclusive).failsWithin(Duration.ofSeconds(20));

                long before = link.delayedBytes();
                CompletableFuture<String> next = Background.start(() -> append(connector, "log", "2"));
                Wait.until("the next call is sent", () -> next.isDone() || link.delayedBytes() > before);
                link.deliver();
                assertThat(next.get(20, TimeUnit.SECONDS)).isEqualTo("12");
            } finally {
                connector.close();
            }
        }
    }

    /** Callers that wait for replicas each have a connection, so they can exhaust the pool. */
    @Test
    void aRenewalDoesNotWaitForTheConnectionsOfCallers() throws Exception {
        ConnectionSource source = pool(server.published().getPort());
        JedisConnector connector = connector(source);
        List<byte[][]> ping = List.<byte[][]>of(new byte[][] {"PING".getBytes(UTF_8)});
        try {
            source.borrow(Wait.inMillis(20_000));
            source.borrow(Wait.inMillis(20_000));
            assertThat(connector.exchange("PING", ping, true, Wait.inMillis(20_000)))
                    .hasSize(1);
            assertThatThrownBy(() -> connector.exchange("PING", ping, Wait.inMillis(100)))
                    .hasMessageContaining("all 2 connections were in use");
        } finally {
            connector.close();
        }
    }

    @Test
    void reconnectingReplacesThePooledConnection() throws Exception {
        JedisConnector connector = connector(pool(server.published().getPort()));
        List<byte[][]> clientId = List.<byte[][]>of(new byte[][] {"CLIENT".getBytes(UTF_8), "ID".getBytes(UTF_8)});
        try {
            List<?> first = connector.exchange("CLIENT ID", clientId, Wait.inMillis(5000));
            assertThat(connector.exchange("CLIENT ID", clientId, Wait.inMillis(5000)))
                    .isEqualTo(first);
            connector.reconnect();
            assertThat(connector.exchange("CLIENT ID", clientId, Wait.inMillis(5000)))
                    .isNotEqualTo(first);
        } finally {
            connector.close();
        }
    }

    /** Runs tasks on real threads, with a clock that only the test advances, and without timers. */
    private record ManualClock(AtomicLong millis) implements TimeSource {
        @Override
        public long nanoTime() {
            return TimeUnit.MILLISECONDS.toNanos(millis.get());
        }

        @Override
        public Timer schedule(Runnable task, long atNanos) {
            return () -> {};
        }

        @Override
        public void execute(Runnable task) {
            Wait.TIME.execute(task);
        }

        @Override
        public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
            return Wait.TIME.await(signal, Wait.TIME.nanoTime() + deadlineNanos - nanoTime());
        }
    }

    /** The times are milliseconds since the last use of the pooled connection. */
    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "a recent message,        0, 450, 499, false",
        "an old message,          0, 100, 150, true",
        "a newer subscriber,      1, 100, 100, true",
        "a possible idle timeout, 0, 500, 500, true"
    })
    void anIdleConnectionIsValidatedUnlessAMessageRulesOutARestart(
            String channel, long subscribedAt, long messageAt, long borrowedAt, boolean validated) throws Exception {
        AtomicLong millis = new AtomicLong();
        TimeSource time = new ManualClock(millis);
        long deadline = Duration.ofSeconds(20).toNanos();
        ConnectionSource source = new OwnConnectionPool(
                new RedisEndpoint("127.0.0.1", server.published().getPort(), 2), time);
        JedisConnector connector = new JedisConnector(source, time, deadline);
        try {
            JedisConnection pooled = source.borrow(deadline);
            source.giveBack(pooled);
            // Only a validation finds out that the connection is closed.
            pooled.abort();

            millis.set(subscribedAt);
            AtomicInteger messages = new AtomicInteger();
            connector.subscribe(channel, messages::incrementAndGet, deadline);
            millis.set(messageAt);
            admin.publish(channel, "0");
            Wait.until("the message arrives", () -> messages.get() > 0);

            millis.set(borrowedAt);
            assertThat(source.borrow(deadline) != pooled)
                    .as("the connection was replaced")
                    .isEqualTo(validated);
        } finally {
            connector.close();
        }
    }

    @Test
    void openSubscriptionsSurviveAReconnectAndClosedOnesDoNot() throws Exception {
        try (Link link = Link.to(server::address)) {
            JedisConnector connector = connector(pool(link.address().getPort()));
            List<String> signals = new CopyOnWriteArrayList<>();
            try {
                connector.subscribe("kept", () -> signals.add("kept"), Wait.inMillis(5000));
                var closed = connector.subscribe("closed", () -> {}, Wait.inMillis(5000));
                link.cut();
                Wait.until("the loss is signalled", () -> signals.contains("kept"));
                assertThat(connector.isSubscribed("kept")).isFalse();
                closed.close();

                link.mend();
                Wait.until("the subscription is restored", () -> connector.isSubscribed("kept"));
                signals.clear();
                assertThat(admin.publish("closed", "")).isZero();
                assertThat(admin.publish("kept", "")).isOne();
                Wait.until("the message arrives", () -> signals.contains("kept"));
            } finally {
                connector.close();
            }
        }
    }
}
