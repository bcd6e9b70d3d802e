package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.tck.nodes.Servers;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** Runs the manual's sample for retries through a switchover. */
class RetryRecipeIT {
    @Test
    void callIsRetriedWhileTheServerIsReadOnly(@TempDir Path folder) throws Exception {
        Recipes recipes = new Recipes(folder);
        String sample = Recipes.sample("operations.md", "retryLater");
        AtomicInteger runs = new AtomicInteger();
        try (Servers redis = Servers.redis(1)) {
            InetSocketAddress address = redis.nodes().get(0).published();
            try (LockClient locks = LockProviders.open("redis://" + LockOptions.show(address));
                    Jedis admin = new Jedis(address.getHostString(), address.getPort())) {
                admin.replicaof("127.0.0.1", 1);
                assertThat(recipes.run(sample, runs::incrementAndGet, locks))
                        .as("retries")
                        .isOne();
                assertThat(runs).hasValue(0);
            }
        }
    }
}
