package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.function.Supplier;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.jdbc.JdbcLockProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs the instances that meet during each deployment of a move to MySQL's lease table. */
@Tag("full")
@Timeout(180)
class MigrationIT {
    private static final Duration HOUR = Duration.ofHours(1);
    private static final int TICKS = 40;

    @AutoClose
    private static Node server;

    private final String name = UUID.randomUUID().toString();
    private final List<LockClient> clients = new ArrayList<>();

    @BeforeAll
    static void start() {
        server = MySql.start("--skip-log-bin");
        MySql.admin(server)
                .execute("CREATE TABLE shedlock (name VARCHAR(64) PRIMARY KEY, lock_until TIMESTAMP(3) NOT NULL,"
                        + " locked_at TIMESTAMP(3) NOT NULL, locked_by VARCHAR(255) NOT NULL)");
    }

    @AfterEach
    void close() {
        clients.forEach(LockClient::close);
    }

    @Test
    void eachTickRunsOnceDuringAMoveFromShedLock() {
        deployTwice(MigrationIT::shedLock);
    }

    @Test
    void eachTickRunsOnceDuringAMoveFromNamedLocks() {
        // The first steps of the migration.
        var unused = leaseTable();
        MySql.admin(server).execute("CREATE TABLE holdfast_token (slot TINYINT UNSIGNED PRIMARY KEY, token BIGINT)");
        deployTwice(() -> holdfast(MySql.uri(server.address()) + "?lease-table=false"));
    }

    @Test
    void aSkippedTaskDoesNotKeepShedLocksLockForLockAtLeastFor() {
        LockProvider both = new MigratingLockProvider(shedLock(), leaseTable());
        SimpleLock running = leaseTable().lock(job(Duration.ZERO)).orElseThrow();
        assertThat(both.lock(job(HOUR))).isEmpty();
        running.unlock();

        both.lock(job(HOUR)).orElseThrow().unlock();
        assertThat(shedLock().lock(job(HOUR))).isEmpty();
        assertThat(leaseTable().lock(job(HOUR))).isEmpty();
    }

    private void deployTwice(Supplier<LockProvider> old) {
        LockProvider first = new MigratingLockProvider(old.get(), leaseTable());
        LockProvider second = new MigratingLockProvider(old.get(), leaseTable());
        assertEachTickRunsOnce(List.of(old.get(), first, second));
        assertEachTickRunsOnce(List.of(first, second, leaseTable()));
    }

    /** Lets the instances race for every other tick, and gives each a head start in turn for the rest. */
    private void assertEachTickRunsOnce(List<LockProvider> instances) {
        for (int tick = 0; tick < TICKS; tick++) {
            List<SimpleLock> running = new ArrayList<>();
            if (tick % 2 == 0) {
                running.add(instances
                        .get(tick % instances.size())
                        .lock(job(Duration.ZERO))
                        .orElseThrow());
            }
            running.addAll(race(instances));
            assertThat(running).as("the runs of tick %d", tick).hasSize(1);
            SimpleLock extended =
                    running.get(0).extend(HOUR.multipliedBy(2), Duration.ZERO).orElseThrow();
            assertThat(race(instances)).as("the runs after an extension").isEmpty();
            extended.unlock();
        }
    }

    private List<SimpleLock> race(List<LockProvider> instances) {
        CyclicBarrier start = new CyclicBarrier(instances.size());
        List<CompletableFuture<Optional<SimpleLock>>> attempts = instances.stream()
                .map(instance -> Background.start(() -> {
                    start.await();
                    return instance.lock(job(Duration.ZERO));
                }))
                .toList();
        return attempts.stream().flatMap(attempt -> attempt.join().stream()).toList();
    }

    private LockConfiguration job(Duration lockAtLeastFor) {
        return new LockConfiguration(ClockProvider.now(), name, HOUR, lockAtLeastFor);
    }

    private static LockProvider shedLock() {
        return new JdbcLockProvider(MySql.dataSource(server));
    }

    private LockProvider leaseTable() {
        return holdfast(MySql.leaseTable(server.address()));
    }

    private LockProvider holdfast(String uri) {
        LockClient client = LockProviders.open(uri);
        clients.add(client);
        return new HoldfastLockProvider(client);
    }
}
