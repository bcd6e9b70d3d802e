package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.redis.JedisLockProvider;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.RedisClient;

/** N3: each renewal takes longer than the operation timeout, for more than a lease. */
@Tag("full")
class SlowServerIT {
    private static final LockRequest JOB = LockRequest.of("slowjob").waitUpTo(Duration.ofMinutes(2));

    @ParameterizedTest
    @Execution(ExecutionMode.CONCURRENT)
    @ValueSource(strings = {"redis", "redlock", "etcd", "postgresql", "mongodb", "mysql"})
    void leaseSurvivesReplicationLag(String scheme) throws Exception {
        List<LaggingProxy> proxies = new ArrayList<>();
        try (Servers servers = Servers.start(scheme)) {
            // The proxy must read the requests, which MySQL encrypts by default.
            String uri = servers.uri() + (scheme.startsWith("mysql") ? "?tls=false" : "");
            for (Node node : servers.nodes()) {
                // The lease table's renewals contain only a hash of the name.
                LaggingProxy proxy =
                        new LaggingProxy(node.address(), scheme.startsWith("mysql") ? "holdfast_lease" : JOB.name());
                proxies.add(proxy);
                uri = uri.replace(LockOptions.show(node.address()), proxy.address());
            }
            try (LockClient client = LockProviders.open(uri);
                    Lease lease = client.acquire(JOB)) {
                proxies.forEach(proxy -> proxy.lag(Duration.ofSeconds(3)));
                assertSurvives(lease);
                assertThat(proxies).allMatch(proxy -> proxy.delayedRequests() > 2);
                proxies.forEach(proxy -> proxy.lag(Duration.ZERO));
            }
        } finally {
            for (LaggingProxy proxy : proxies) {
                proxy.close();
            }
        }
    }

    /** With so small a pool, renewals share one pipelined connection. */
    @Test
    @Execution(ExecutionMode.CONCURRENT)
    void leaseSurvivesOnTheApplicationsJedisPool() throws Exception {
        try (Servers servers = Servers.start("redis");
                LaggingProxy proxy = new LaggingProxy(servers.nodes().get(0).address(), JOB.name());
                RedisClient jedis = RedisClient.create("redis://" + proxy.address())) {
            jedis.getPool().setMaxTotal(2);
            try (LockClient client = LockClient.open(JedisLockProvider.on(jedis), LockOptions.parse("redis://"));
                    Lease lease = client.acquire(JOB)) {
                proxy.lag(Duration.ofSeconds(3));
                assertSurvives(lease);
                proxy.lag(Duration.ZERO);
            }
        }
    }

    private static void assertSurvives(Lease lease) throws InterruptedException {
        Wait.pass(lease.duration().multipliedBy(2));
        lease.ensureHeld();
    }

    /** The remedies of docs/configuration.md, where every response is slow. */
    @ParameterizedTest
    @Execution(ExecutionMode.CONCURRENT)
    @CsvSource({"redlock, &node-timeout=500ms&", "zookeeper, ?"})
    void leaseSurvivesASlowNetworkWithALongerTimeout(String scheme, String options) throws Exception {
        List<Link> links = new ArrayList<>();
        try (Servers servers = Servers.start(scheme)) {
            String uri = servers.uri();
            for (Node node : servers.nodes()) {
                Link link = Link.to(node::address);
                links.add(link);
                uri = uri.replace(LockOptions.show(node.address()), LockOptions.show(link.address()));
            }
            try (LockClient client = LockProviders.open(uri + options + "operation-timeout=8s");
                    Lease lease = client.acquire(JOB)) {
                links.forEach(link -> link.delay(Duration.ofMillis(1500)));
                assertSurvives(lease);
                links.forEach(link -> link.delay(Duration.ZERO));
            }
        } finally {
            links.forEach(Link::close);
        }
    }
}
