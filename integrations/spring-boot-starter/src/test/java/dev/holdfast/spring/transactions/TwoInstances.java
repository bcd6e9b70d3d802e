package dev.holdfast.spring.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.UUID;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;

/** Gives each test an application and its rival, on a new database and a new lock server in memory. */
@Timeout(120)
abstract class TwoInstances {
    final String lockUri = "memory://" + UUID.randomUUID();

    String jdbcUrl;
    Instance app;
    Instance rival;

    abstract Database database();

    /** Changes the setup of both instances. */
    void setUp(Instance.Setup setup) {}

    @BeforeEach
    void start() {
        jdbcUrl = database().create();
        app = new Instance(jdbcUrl, lockUri, this::setUp);
        rival = new Instance(jdbcUrl, lockUri, this::setUp);
    }

    /** Replaces the application by one with another setup. */
    void restart(Consumer<Instance.Setup> change) {
        app.close();
        app = new Instance(jdbcUrl, lockUri, ((Consumer<Instance.Setup>) this::setUp).andThen(change));
    }

    @AfterEach
    void stop() {
        app.close();
        rival.close();
    }

    void rivalSells() throws Exception {
        Work.elsewhere(() -> rival.calls.locked(rival::sell));
    }

    /** Makes the server lose the lock, without the holder's knowledge. */
    void revoke() throws InterruptedException {
        String holder =
                rival.locks.inspect("item").orElseThrow().holder().orElseThrow().id();
        assertThat(rival.locks.revoke("item", holder)).isTrue();
    }

    /** Returns whether the servers show no holder of the lock. */
    boolean isFree(String name) throws InterruptedException {
        return rival.locks.inspect(name).orElseThrow().holder().isEmpty();
    }

    void assertSold(int count) throws InterruptedException {
        assertThat(10 - rival.stock()).as("the units that have left the stock").isEqualTo(count);
        assertThat(isFree("item")).as("the lock is free").isTrue();
    }
}
