package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.JedisPubSub;

/** Tests which waiters a node notifies, and how the nodes come to agree on the order of the waiters. */
class RedlockNotificationsIT extends SharedNodes {
    private static final String CHANNEL = "holdfast:lock:x";
    private static final String QUEUE = "holdfast:queue:lock:x";

    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    private static long deadline() {
        return Wait.inMillis(20_000);
    }

    private Hold hold() throws Exception {
        Hold hold =
                granted(links.backend("node-timeout=1s"), TestAttempt.of("x")).hold();
        servers.awaitQuiet();
        return hold;
    }

    private static void setQueue(int node, String waiters) {
        servers.admin(node, admin -> admin.set(QUEUE, "waiting," + waiters));
    }

    private static String queue(int node) {
        return String.valueOf(servers.<String>admin(node, admin -> admin.get(QUEUE)));
    }

    /** Listens on the lock's channel and these clients' channels of node 0, and returns what the action causes. */
    private static List<String> messages(List<String> clients, Callable<?> action) throws Exception {
        List<String> received = new CopyOnWriteArrayList<>();
        JedisPubSub subscriber = new JedisPubSub() {
            @Override
            public void onMessage(String channel, String message) {
                if (message.equals("end")) {
                    unsubscribe();
                } else {
                    received.add(channel.substring(CHANNEL.length()) + "=" + message);
                }
            }
        };
        String[] channels = new String[clients.size() + 1];
        Arrays.setAll(channels, i -> i == 0 ? CHANNEL : CHANNEL + "@" + clients.get(i - 1));
        CompletableFuture<Boolean> listening = Background.start(() -> servers.admin(0, admin -> {
            admin.subscribe(subscriber, channels);
            return true;
        }));
        Wait.until("the test has subscribed", () -> subscriber.getSubscribedChannels() == channels.length);
        action.call();
        Wait.until("a message has arrived", () -> !received.isEmpty());
        servers.admin(0, admin -> admin.publish(CHANNEL, "end"));
        listening.get(20, TimeUnit.SECONDS);
        return received;
    }

    @Test
    void aReleaseNotifiesOnlyTheFirstTwoWaiters() throws Exception {
        Hold hold = hold();
        setQueue(0, "1:a:200,2:b:200,3:c:200");
        assertThat(messages(List.of("a", "b", "c"), () -> hold.release(deadline())))
                .containsExactly("@a=a", "@b=a");
    }

    @Test
    void aWaiterWithoutItsOwnChannelIsNotifiedOnTheLocksChannel() throws Exception {
        Hold hold = hold();
        setQueue(0, "1:old:200,2:b:200");
        assertThat(messages(List.of("b"), () -> hold.release(deadline()))).containsExactly("=old");
    }

    @Test
    void aWaiterListensOnItsOwnChannel() throws Exception {
        var unused = hold();
        CompletableFuture<Boolean> woken = new CompletableFuture<>();
        RedlockBackend waiter = links.backend("node-timeout=1s");
        waiter.subscribe("x", () -> woken.complete(true), deadline());
        waiter.acquire(TestAttempt.of("x"), deadline());
        Wait.until("the client is queued", () -> queue(0).startsWith("waiting,1:"));
        String client = queue(0).split(":", -1)[1];
        assertThat(servers.<Long>admin(0, admin -> admin.publish(CHANNEL + "@" + client, client)))
                .isOne();
        assertThat(woken.get(20, TimeUnit.SECONDS)).isTrue();
    }

    @Test
    void differentTicketsAreReplacedAtOnceAndTheNewFirstWaiterIsNotified() throws Exception {
        var unused = hold();
        setQueue(1, "4:a:200");
        setQueue(2, "6:a:200");
        RedlockBackend waiter = links.backend("node-timeout=1s");
        waiter.subscribe("x", () -> {}, deadline());
        assertThat(waiter.acquire(TestAttempt.of("x"), deadline())).isEqualTo(new AcquireResult.Busy(Duration.ZERO));

        // Node 0 has the client first, with ticket 1, and its vote becomes free before the client's next attempt.
        Wait.until("the client is queued", () -> queue(0).startsWith("waiting,1:"));
        servers.admin(0, admin -> admin.append(QUEUE, ",2:b:20000"));
        servers.admin(0, admin -> admin.del(CHANNEL));
        assertThat(messages(List.of(), () -> waiter.acquire(TestAttempt.of("x"), deadline())))
                .containsExactly("=b");
        // The ticket is 5 or 7, depending on which nodes decided the first attempt, so it need not be last on node 2.
        Wait.until("all nodes have the same ticket", () -> {
            String entry = queue(0).substring(queue(0).lastIndexOf(','));
            return queue(1).contains(entry) && queue(2).contains(entry);
        });
    }
}
