package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The verdict on a session lock does not depend on the length of the session. */
@Tag("full")
@Timeout(400)
class SessionAdapterIT {
    private static final Node ZOOKEEPER = Node.of(
            "zookeeper",
            "zookeeper:3.9",
            2181,
            Ready.answering("srvr", "Zookeeper"),
            container -> container.withEnv("ZOO_TICK_TIME", "500").withEnv("ZOO_MAX_CLIENT_CNXNS", "0"));

    @BeforeAll
    static void start() {
        ZOOKEEPER.start();
    }

    @AfterAll
    static void stop() {
        ZOOKEEPER.close();
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 8})
    void curatorPasses(int seconds) throws Exception {
        Duration session = Duration.ofSeconds(seconds);
        assertThat(AdapterTck.of(
                                "curator-" + seconds,
                                ZOOKEEPER.address(),
                                at -> new CuratorAdapter(List.of(at), session))
                        .session(session)
                        .verify())
                .startsWith("Mutual exclusion:    passed");
    }

    static String connectString(List<InetSocketAddress> servers) {
        return servers.stream()
                .map(server -> server.getHostString() + ":" + server.getPort())
                .collect(Collectors.joining(","));
    }

    static class CuratorAdapter implements LockAdapter {
        private final CuratorFramework curator;
        private final Map<String, InterProcessMutex> held = new ConcurrentHashMap<>();

        CuratorAdapter(List<InetSocketAddress> servers, Duration session) {
            int millis = (int) session.toMillis();
            curator = CuratorFrameworkFactory.builder()
                    .connectString(connectString(servers))
                    .sessionTimeoutMs(millis)
                    .connectionTimeoutMs(millis)
                    .retryPolicy(new RetryNTimes(3, 100))
                    .ensembleTracker(false)
                    .build();
            curator.start();
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) throws Exception {
            InterProcessMutex mutex = new InterProcessMutex(curator, "/" + name);
            return mutex.acquire(0, TimeUnit.MILLISECONDS) && held.put(owner, mutex) == null;
        }

        @Override
        public void unlock(String name, String owner) throws Exception {
            held.remove(owner).release();
        }

        @Override
        public void close() {
            curator.close();
        }
    }
}
