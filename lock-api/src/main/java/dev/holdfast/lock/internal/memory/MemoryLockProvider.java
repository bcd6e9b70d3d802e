package dev.holdfast.lock.internal.memory;

import static dev.holdfast.lock.Fault.CLIENT_CRASH;
import static dev.holdfast.lock.Fault.CLIENT_PARTITION;
import static dev.holdfast.lock.Fault.CLIENT_PAUSE;
import static dev.holdfast.lock.Fault.CLOCK_JUMP;
import static dev.holdfast.lock.Fault.CONNECTION_RESET;
import static dev.holdfast.lock.Fault.FAILOVER;
import static dev.holdfast.lock.Fault.LATE_REQUEST;
import static dev.holdfast.lock.Fault.MEMORY_PRESSURE;
import static dev.holdfast.lock.Fault.NODE_LOSS;
import static dev.holdfast.lock.Fault.NODE_PARTITION;
import static dev.holdfast.lock.Fault.POWER_LOSS;
import static dev.holdfast.lock.Fault.REPLY_LOST;
import static dev.holdfast.lock.Fault.SERVER_RESTART;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.internal.memory.MemoryServer.Link;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Provides locks inside one process. The URI is {@code memory:}, or {@code memory://NAME} to select one of several
 * independent servers. This provider is never selected automatically.
 */
public final class MemoryLockProvider implements LockProvider {
    /** The URI scheme. */
    public static final String SCHEME = "memory";

    private static final LockGuarantees VOLATILE = LockGuarantees.builder()
            .scope(Scope.PROCESS)
            .exclusion(CLIENT_CRASH, CLIENT_PAUSE, CLIENT_PARTITION, CONNECTION_RESET, REPLY_LOST, LATE_REQUEST)
            .tokenOrder(CLIENT_CRASH, CLIENT_PAUSE, CLIENT_PARTITION, CONNECTION_RESET, REPLY_LOST, LATE_REQUEST)
            .progress(SERVER_RESTART)
            .impossible(NODE_LOSS, NODE_PARTITION, FAILOVER, CLOCK_JUMP, MEMORY_PRESSURE)
            .fencing(Fencing.ORDERED)
            .hold(HoldModel.LEASE)
            .orphanBound(Duration.ofSeconds(30))
            .reentrancy(Reentrancy.PER_OWNER)
            .sharedLocks(true)
            .fairness(Fairness.FIFO)
            .waiting(Waiting.NOTIFIED)
            .toleratedNodeLosses("none")
            .needs("fair=true for FIFO")
            .build();

    private static final LockGuarantees DURABLE = VOLATILE.toBuilder()
            .exclusion(
                    CLIENT_CRASH,
                    CLIENT_PAUSE,
                    CLIENT_PARTITION,
                    CONNECTION_RESET,
                    REPLY_LOST,
                    LATE_REQUEST,
                    SERVER_RESTART,
                    POWER_LOSS)
            .tokenOrder(
                    CLIENT_CRASH,
                    CLIENT_PAUSE,
                    CLIENT_PARTITION,
                    CONNECTION_RESET,
                    REPLY_LOST,
                    LATE_REQUEST,
                    SERVER_RESTART,
                    POWER_LOSS)
            .fencing(Fencing.DURABLE)
            .build();

    private final @Nullable Link link;

    /**
     * Creates a provider for the servers that the whole process shares. {@link java.util.ServiceLoader} calls this
     * constructor.
     */
    public MemoryLockProvider() {
        this(null);
    }

    private MemoryLockProvider(@Nullable Link link) {
        this.link = link;
    }

    /** Returns a provider that connects through the given link, so that a test can inject faults. */
    public static MemoryLockProvider on(Link link) {
        return new MemoryLockProvider(link);
    }

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return SCHEME;
    }

    @Override
    public LockGuarantees declared() {
        return link != null && link.connection().server().isDurable() ? DURABLE : VOLATILE;
    }

    @Override
    public List<Option<?>> options() {
        return MemorySettings.OPTIONS;
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) {
        MemorySettings settings = MemorySettings.of(options);
        Link selected =
                link != null ? link : MemoryServer.named(settings.server()).link();
        LockGuarantees.Builder effective = declared().toBuilder().needs();
        Observed observed = settings.fair()
                ? new Observed(effective.build(), List.of())
                : new Observed(
                        effective.fairness(Fairness.NONE).build(),
                        List.of("fair is false: waiters are served in any order; set fair=true for FIFO"));
        return new MemoryBackend(selected.connection(), time, settings, observed);
    }
}
