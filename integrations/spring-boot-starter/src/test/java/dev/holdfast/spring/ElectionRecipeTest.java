package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.spring.recipes.OutboxLeader;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Runs the leader election of docs/jobs.md. */
class ElectionRecipeTest {
    private final MemoryServer server = MemoryServer.create();

    @Test
    void leadsOnlyWhileTheApplicationsConnectionsRun() throws Exception {
        Connections connections = new Connections();
        List<Long> terms = new CopyOnWriteArrayList<>();
        try (var context = application(terms::add)) {
            context.registerBean(Connections.class, () -> connections);
            context.refresh();
            Wait.until("the application leads", () -> !terms.isEmpty());
        }
        assertThat(connections.leadingAtStartAndStop).containsExactly(false, false);
    }

    @Test
    void anotherInstanceTakesOverWhenTheLeaderStops() throws Exception {
        List<Long> firstTerms = new CopyOnWriteArrayList<>();
        List<Long> secondTerms = new CopyOnWriteArrayList<>();
        try (var first = application(firstTerms::add);
                var second = application(secondTerms::add)) {
            first.refresh();
            Wait.until("the first instance leads", () -> !firstTerms.isEmpty());
            second.refresh();
            assertThat(secondTerms).isEmpty();
            first.stop();
            Wait.until("the second instance leads", () -> !secondTerms.isEmpty());
            assertThat(secondTerms.get(0)).isGreaterThan(firstTerms.get(0));
        }
    }

    private AnnotationConfigApplicationContext application(OutboxLeader.Outbox outbox) {
        var context = new AnnotationConfigApplicationContext();
        context.registerBean(
                LockClient.class,
                () -> LockClient.open(MemoryLockProvider.on(server.link()), LockOptions.parse("memory:")));
        context.registerBean(OutboxLeader.Outbox.class, () -> outbox);
        context.register(OutboxLeader.class);
        return context;
    }

    /** Starts and stops in the phase of Spring's Redis connection factory. */
    private final class Connections implements SmartLifecycle {
        final List<Boolean> leadingAtStartAndStop = new CopyOnWriteArrayList<>();

        @Override
        public void start() {
            // A premature campaign would win in the background.
            LockSupport.parkNanos(Duration.ofMillis(200).toNanos());
            leadingAtStartAndStop.add(server.isHeld("holdfast", "outbox"));
        }

        @Override
        public void stop() {
            leadingAtStartAndStop.add(server.isHeld("holdfast", "outbox"));
        }

        @Override
        public boolean isRunning() {
            return leadingAtStartAndStop.size() == 1;
        }

        @Override
        public int getPhase() {
            return new LettuceConnectionFactory().getPhase();
        }
    }
}
