package dev.holdfast.lock.mongodb;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Pauses the primary of three members that have MongoDB's default timeouts. */
@Tag("full")
class MongoFailoverIT {
    private static final int LEASES = 30;

    @Test
    void leasesOutlastAPrimaryThatHangs() throws Exception {
        try (TestServers servers = TestServers.replicaSet(Duration.ofSeconds(10), node -> node, "", "", "");
                LockClient locks = LockProviders.open(servers.uri("failover"))) {
            List<Lease> usual = new ArrayList<>();
            List<Lease> longer = new ArrayList<>();
            // The pause finds the leases at all points of their renewal intervals.
            for (int i = 0; i < LEASES; i++) {
                usual.add(locks.acquire(LockRequest.of("usual" + i)));
                longer.add(locks.acquire(LockRequest.of("longer" + i).lease(Duration.ofSeconds(45))));
                Wait.pass(Duration.ofMillis(500));
            }
            assertThat(usual).allMatch(lease -> lease.remaining().toSeconds() >= 22, "is renewed early");
            Node primary = servers.primary();
            primary.pause();
            long pausedAt = Wait.TIME.nanoTime();
            try {
                locks.acquire(LockRequest.of("next").waitUpTo(Duration.ofMinutes(1)))
                        .close();
                Duration outage = Wait.since(pausedAt);
                Wait.pass(Duration.ofSeconds(45).minus(outage));
                System.out.println("Grants resumed after " + outage + ", and "
                        + usual.stream().filter(Lease::isHeld).count() + " of " + LEASES + " default leases survived");
                assertThat(longer).allMatch(Lease::isHeld);
            } finally {
                primary.resume();
            }
        }
    }
}
