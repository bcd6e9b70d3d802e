package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Follows a rolling upgrade of three servers behind one DNS name. */
class ServerVersionsTest {
    private final Semaphore changes = new Semaphore(0);
    private volatile List<String> responses = List.of();
    private final ServerVersions versions = new ServerVersions(host -> responses, Wait.TIME, changes::release);

    @Test
    void aSilentServerKeepsItsVersionUntilAllRespondAgain() throws Exception {
        assertThat(read("3.8.4", "3.8.4", "3.9.3")).hasSize(3).containsOnly(Set.of("3.8.4", "3.9.3"));
        assertThat(read("3.8.4", "3.9.4")).hasSize(3).containsOnly(Set.of("3.8.4", "3.9.3", "3.9.4"));
        assertThat(read("3.9.4", "3.9.4", "3.9.4")).hasSize(3).containsOnly(Set.of("3.9.4"));
    }

    private List<Set<String>> read(String... reported) throws InterruptedException {
        responses = List.of(reported);
        versions.expire();
        versions.refresh(List.of(InetSocketAddress.createUnresolved("ensemble", 2181)));
        assertThat(changes.tryAcquire(20, TimeUnit.SECONDS))
                .as("the change is reported")
                .isTrue();
        return versions.known();
    }
}
