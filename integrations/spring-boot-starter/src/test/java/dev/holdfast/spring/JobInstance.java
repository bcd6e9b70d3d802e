package dev.holdfast.spring;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneId;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskHolder;

/** One instance of an application with jobs. Its scheduler calls a job only when the test says so. */
final class JobInstance implements AutoCloseable {
    /** A full hour. Each instance starts shortly before it. */
    static final Instant NOON = Instant.parse("2027-01-05T12:00:00Z");

    final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    private volatile Instant now = NOON.minusSeconds(1);

    @EnableScheduling
    @EnableAsync
    @EnableResilientMethods
    static class Features {}

    /** Starts the beans, which can inject the action of their jobs. */
    JobInstance(LockClient client, Runnable action, Class<?>... beans) {
        context.registerBean(LockClient.class, () -> client);
        context.registerBean("action", Runnable.class, () -> action);
        context.registerBean("taskScheduler", IdleScheduler.class, () -> new IdleScheduler(() -> now));
        context.register(LockAnnotationConfiguration.class, Features.class);
        context.register(beans);
        context.refresh();
    }

    /** Returns a provider that takes the server for one which several processes share. */
    static LockProvider shared(MemoryServer server, HoldModel hold) {
        LockProvider memory = MemoryLockProvider.on(server.link());
        return new LockProvider() {
            @Override
            public int spiLevel() {
                return memory.spiLevel();
            }

            @Override
            public String scheme() {
                return memory.scheme();
            }

            @Override
            public LockGuarantees declared() {
                return memory.declared().toBuilder()
                        .scope(Scope.SERVER)
                        .hold(hold)
                        .build();
            }

            @Override
            public List<Option<?>> options() {
                return memory.options();
            }

            @Override
            public LockBackend open(LockOptions options, TimeSource source) throws BackendException {
                return memory.open(options, source);
            }
        };
    }

    /** Sets this instance's clock to a time after noon, and runs the scheduler's tasks. */
    void tick(Duration afterNoon) {
        setClock(afterNoon);
        tasks().forEach(Runnable::run);
    }

    void setClock(Duration afterNoon) {
        now = NOON.plus(afterNoon);
    }

    Stream<Runnable> tasks() {
        return context.getBean(ScheduledTaskHolder.class).getScheduledTasks().stream()
                .map(task -> task.getTask().getRunnable());
    }

    @Override
    public void close() {
        context.close();
    }

    @SuppressWarnings("serial")
    private static final class IdleScheduler extends ThreadPoolTaskScheduler {
        private final transient InstantSource time;

        IdleScheduler(InstantSource time) {
            this.time = time;
        }

        @Override
        public Clock getClock() {
            return time.withZone(ZoneId.of("Asia/Kathmandu"));
        }

        @Override
        public @Nullable ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
            return null;
        }
    }
}
