package tutorial;

import static dev.holdfast.lock.Fault.CLIENT_CRASH;
import static dev.holdfast.lock.Fault.CLIENT_PARTITION;
import static dev.holdfast.lock.Fault.CLIENT_PAUSE;
import static dev.holdfast.lock.Fault.CONNECTION_RESET;
import static dev.holdfast.lock.Fault.LATE_REQUEST;
import static dev.holdfast.lock.Fault.REPLY_LOST;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backends;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;

/** Opens URIs such as {@code mini-redis://localhost:6379?poll-interval=50ms}. */
public final class MiniRedisProvider implements LockProvider {
    private static final Option<Duration> POLL_INTERVAL =
            Option.duration("poll-interval", Duration.ofMillis(20), Duration.ofMillis(1), Duration.ofSeconds(1));

    private static final Fault[] CLIENT_FAULTS = {
        CLIENT_CRASH, CLIENT_PAUSE, CLIENT_PARTITION, CONNECTION_RESET, REPLY_LOST, LATE_REQUEST
    };

    static final LockGuarantees GUARANTEES = LockGuarantees.builder()
            .scope(Scope.SERVER)
            .exclusion(CLIENT_FAULTS) // a restart or failover of Redis may lose locks
            .tokenOrder(CLIENT_FAULTS)
            .progress(Fault.SERVER_RESTART)
            .impossible(Fault.NODE_LOSS, Fault.NODE_PARTITION) // there is only one node
            .fencing(Fencing.ORDERED)
            .hold(HoldModel.LEASE)
            .orphanBound(Duration.ofSeconds(30)) // the default lease
            .reentrancy(Reentrancy.PER_OWNER) // the client implements this
            .fairness(Fairness.NONE)
            .waiting(Waiting.POLLED)
            .toleratedNodeLosses("none")
            .needs()
            .build();

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return "mini-redis";
    }

    @Override
    public LockGuarantees declared() {
        return GUARANTEES;
    }

    @Override
    public List<Option<?>> options() {
        return List.of(POLL_INTERVAL);
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        // The reader collects all problems, and finish() reports them together.
        LockOptions.Reader reader = options.reader(options());
        LockOptions.COMMON.forEach(reader::get);
        String namespace = reader.get(LockOptions.NAMESPACE);
        Duration timeout = reader.get(LockOptions.OPERATION_TIMEOUT);
        Duration pollInterval = reader.get(POLL_INTERVAL);
        List<InetSocketAddress> hosts = options.hosts(6379);
        reader.require(hosts.size() == 1, "give exactly one host");
        reader.require(options.password().isEmpty(), "passwords are not supported");
        reader.finish();

        RedisScripts redis = new RedisScripts(hosts.get(0), namespace, timeout);
        return Backends.open("Redis", redis::close, () -> {
            redis.eval(timeout, "return 1", "any"); // fails if the server is unreachable
            return new MiniRedisBackend(redis, time, pollInterval);
        });
    }
}
