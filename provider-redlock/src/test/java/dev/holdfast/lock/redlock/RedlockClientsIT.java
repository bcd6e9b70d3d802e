package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.RedisClient;

/** Redlock on application-supplied Jedis clients, one per node. */
class RedlockClientsIT {
    private static final LockOptions OPTIONS =
            LockOptions.builder("redlock").option("max-lease", "100s").build();

    private static RedisNodes servers;

    private final List<Link> links = new ArrayList<>();
    private final List<RedisClient> clients = new ArrayList<>();

    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    @BeforeEach
    void connect() {
        for (int i = 0; i < servers.size(); i++) {
            Link link = Link.to(servers.node(i)::address);
            links.add(link);
            clients.add(RedisClient.create(
                    link.address().getHostString(), link.address().getPort()));
        }
    }

    @AfterEach
    void cleanUp() throws Exception {
        clients.forEach(RedisClient::close);
        links.forEach(Link::close);
        servers.flushAll();
    }

    private static LockClient on(List<RedisClient> clients) {
        return LockClient.open(RedlockLockProvider.on(clients), OPTIONS);
    }

    @Test
    void sharedClientsLockAndStayOpen() throws Exception {
        LockRequest request = LockRequest.of("shared");
        try (LockClient own = servers.client();
                LockClient shared = on(clients)) {
            Lease held = shared.acquire(request);
            servers.awaitQuiet();
            assertThat(own.tryAcquire(request)).isEmpty();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);

            Lease other = own.acquire(request);
            CompletableFuture<Lease> waiting =
                    Background.start(() -> shared.acquire(request.waitUpTo(Duration.ofSeconds(10))));
            assertThat(other.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(waiting.get().release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
        for (RedisClient client : clients) {
            assertThat(client.ping()).isEqualTo("PONG");
            Wait.until(
                    "the connections are back in the pool",
                    () -> client.getPool().getNumActive() == 0);
        }
    }

    @Test
    void sharedClientsAndAUriReadDatabaseAndNamespaceAlike() throws Exception {
        String query = "?max-lease=100s&namespace=team:lock";
        String hosts =
                links.stream().map(link -> LockOptions.show(link.address())).collect(Collectors.joining(","));
        List<RedisClient> inDatabase = links.stream()
                .map(link -> RedisClient.create("redis://" + LockOptions.show(link.address()) + "/3"))
                .toList();
        clients.addAll(inDatabase);
        try (LockClient own = LockClient.open(
                        new RedlockLockProvider(), LockOptions.parse("redlock://" + hosts + "/3" + query));
                LockClient shared =
                        LockClient.open(RedlockLockProvider.on(inDatabase), LockOptions.parse("redlock:" + query));
                Lease held = shared.acquire(LockRequest.of("x"))) {
            assertThat(own.tryAcquire(LockRequest.of("x")))
                    .as("beside %s", held)
                    .isEmpty();
        }
    }

    @Test
    void aNodeCanFailAndRejoin() throws Exception {
        LockRequest request = LockRequest.of("minority");
        try (LockClient shared = on(clients)) {
            shared.acquire(request).close();
            links.get(0).cut();
            assertThat(shared.acquire(request).release()).isEqualTo(ReleaseOutcome.RELEASED);
            links.get(0).mend();
            Wait.until("all nodes vote again", () -> {
                try (Lease unused = shared.acquire(request)) {
                    return servers.votes("minority") == 3;
                }
            });
        }
    }

    @Test
    void tooFewClientsAndConnectionOptionsAreRejected() {
        assertThatThrownBy(() -> on(clients.subList(0, 2)))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining(
                        "there are 2 clients; a quorum that survives the loss of one node needs at least 3");
        assertThatThrownBy(() -> LockClient.open(
                        RedlockLockProvider.on(clients), LockOptions.parse("redlock://a,b,c?tls=true&pool-size=2")))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("tls")
                .hasMessageContaining("pool-size")
                .hasMessageContaining("the client object that was passed in determines the hosts");
    }

    @Test
    void theSameServerTwiceIsRefused() {
        assertThatThrownBy(() -> on(List.of(clients.get(0), clients.get(1), clients.get(1))))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("is the same server as the application's Redis client for node");
        assertThat(clients.get(1).ping()).isEqualTo("PONG");
    }
}
