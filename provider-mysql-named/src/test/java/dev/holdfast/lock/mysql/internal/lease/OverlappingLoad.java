package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Lets many threads of several clients take the same names in opposite orders, and one hot name between them. */
final class OverlappingLoad {
    private static final int THREADS = 24;
    private static final int NAMES = 1200;

    private final Set<String> held = ConcurrentHashMap.newKeySet();
    private final Map<String, Long> tokens = new ConcurrentHashMap<>();

    /** Fails if a call throws, a lock has two holders, a token does not rise, or a name is never granted. */
    void run(List<LockClient> clients) {
        List<CompletableFuture<Boolean>> callers = new ArrayList<>();
        for (int i = 0; i < clients.size() * THREADS; i++) {
            LockClient client = clients.get(i / THREADS);
            boolean reversed = i / THREADS % 2 == 1;
            int first = i % THREADS;
            callers.add(Background.start(() -> {
                for (int step = first; step < 2 * NAMES; step += THREADS) {
                    int n = step % NAMES;
                    // The clients ask for each group of names at about the same time.
                    use(client, "name-" + (reversed ? n - first + THREADS - 1 - first : n));
                    if (first == 0) {
                        use(client, "hot");
                    }
                }
                return true;
            }));
        }
        callers.forEach(CompletableFuture::join);
        assertThat(tokens).hasSize(NAMES + 1);
    }

    private void use(LockClient client, String name) throws InterruptedException {
        Optional<Lease> lease = client.tryAcquire(LockRequest.of(name));
        if (lease.isPresent()) {
            assertThat(held.add(name)).as("%s has one holder", name).isTrue();
            long token = lease.get().token();
            assertThat(token).isGreaterThan(tokens.getOrDefault(name, 0L));
            tokens.put(name, token);
            Wait.pass(Duration.ofMillis(1));
            held.remove(name);
            assertThat(lease.get().release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }
}
