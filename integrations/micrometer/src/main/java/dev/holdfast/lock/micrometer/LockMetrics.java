package dev.holdfast.lock.micrometer;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockEvent;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.micrometer.internal.Bindings;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter.MeterProvider;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.TimeGauge;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the lock metrics of one client to Micrometer. Bind it before the first acquire, because calls and leases
 * that began earlier are not measured.
 *
 * <table>
 * <caption>Meters</caption>
 * <tr><th>Name</th><th>Type</th><th>Tags</th><th>Measures</th></tr>
 * <tr><td>{@code holdfast.lock.acquire}</td><td>timer</td><td>{@code outcome}: acquired, busy, unavailable, refused,
 * interrupted, closed, error</td><td>acquire calls and their duration</td></tr>
 * <tr><td>{@code holdfast.lock.hold}</td><td>timer</td><td>{@code end}: released, deferred, unknown, not_held,
 * lost</td><td>completed holds and their duration</td></tr>
 * <tr><td>{@code holdfast.lock.held}</td><td>gauge</td><td></td><td>locks currently held</td></tr>
 * <tr><td>{@code holdfast.lock.held.longest}</td><td>time gauge</td><td></td><td>age of the oldest current hold, except
 * the terms of elections</td></tr>
 * <tr><td>{@code holdfast.lock.waiting}</td><td>gauge</td><td></td><td>calls currently waiting</td></tr>
 * <tr><td>{@code holdfast.lock.renewals}</td><td>counter</td><td>{@code outcome}: confirmed, unanswered</td><td>lease
 * renewals</td></tr>
 * <tr><td>{@code holdfast.lock.losses}</td><td>counter</td><td>{@code cause}: expired, max_hold, revoked,
 * session_ended, guarantees_lowered</td><td>lost leases</td></tr>
 * </table>
 *
 * <p>Lock names are not used as tags, because their cardinality is unbounded. Use {@link #groupedBy} to derive a {@code
 * lock} tag from them.
 *
 * <p>Instances are immutable; the configuration methods return a modified copy.
 */
public final class LockMetrics implements MeterBinder {
    /**
     * The values behind each registry's gauges. A registry keeps one gauge per name and tag set, so clients with the
     * same tags must share a value, including clients that are opened later.
     */
    private static final Map<MeterRegistry, Map<Tags, Gauges>> GAUGES =
            Collections.synchronizedMap(new WeakHashMap<>());

    private final LockClient client;
    private final Tags tags;
    private final @Nullable Function<? super String, String> group;

    private LockMetrics(LockClient client, Tags tags, @Nullable Function<? super String, String> group) {
        this.client = client;
        this.tags = tags;
        this.group = group;
    }

    /** Returns the metrics of a client, with no additional tags. */
    public static LockMetrics of(LockClient client) {
        return new LockMetrics(Objects.requireNonNull(client, "client"), Tags.empty(), null);
    }

    /** Adds tags to all meters, for example to distinguish the clients of one application. */
    public LockMetrics tags(Iterable<Tag> more) {
        return new LockMetrics(client, tags.and(more), group);
    }

    /**
     * Adds a {@code lock} tag to all meters.
     *
     * @param group maps a lock name to the tag value, for example {@code sku:42} to {@code sku}; it is called for every
     *     event and must return one of a few non-null values
     */
    public LockMetrics groupedBy(Function<? super String, String> group) {
        return new LockMetrics(client, tags, Objects.requireNonNull(group, "group"));
    }

    /**
     * Starts recording to the registry until the client is closed. Without groups, a second call for the same client, registry and tags has no effect.
     *
     * @throws IllegalStateException if the client is closed
     */
    @Override
    public void bindTo(MeterRegistry registry) {
        if (Bindings.add(client, group == null ? List.of(registry, tags) : new Object())) {
            client.addListener(new Meters(registry, tags, group));
        }
    }

    private record Hold(Object listener, long call) {}

    private static final class Gauges {
        final AtomicInteger waiting = new AtomicInteger();
        final Set<Hold> held = ConcurrentHashMap.newKeySet();
        /** Leaves out the terms of elections, whose age says nothing about their work. */
        final Map<Hold, Long> grantedAtNanos = new ConcurrentHashMap<>();

        double longestHoldNanos(long now) {
            return grantedAtNanos.values().stream()
                    .mapToDouble(grant -> (double) (now - grant))
                    .reduce(0, Math::max);
        }
    }

    private static final class Meters implements LockListener {
        private final MeterRegistry registry;
        private final Tags tags;
        private final @Nullable Function<? super String, String> group;
        private final MeterProvider<Timer> acquire;
        private final MeterProvider<Timer> hold;
        private final MeterProvider<Counter> renewals;
        private final MeterProvider<Counter> losses;
        private final Map<Tags, Gauges> gauges = new ConcurrentHashMap<>();
        /** Identifies this listener in {@link #GAUGES}, whose values must not refer to the registry. */
        private final Object id = new Object();

        Meters(MeterRegistry registry, Tags tags, @Nullable Function<? super String, String> group) {
            this.registry = registry;
            this.tags = tags;
            this.group = group;
            acquire = Timer.builder("holdfast.lock.acquire")
                    .description("Acquire calls")
                    .withRegistry(registry);
            hold = Timer.builder("holdfast.lock.hold")
                    .description("Completed holds")
                    .withRegistry(registry);
            renewals = Counter.builder("holdfast.lock.renewals")
                    .description("Lease renewals")
                    .withRegistry(registry);
            losses = Counter.builder("holdfast.lock.losses")
                    .description("Lost leases")
                    .withRegistry(registry);
            if (group == null) {
                gauges(tags);
            }
        }

        private Tags tags(LockEvent event) {
            return group == null ? tags : tags.and("lock", group.apply(event.name()));
        }

        private Gauges gauges(Tags tags) {
            return gauges.computeIfAbsent(tags, this::register);
        }

        /** Registers the gauges, and the series of failures at zero, so that a rate alert sees the first failure. */
        private Gauges register(Tags tags) {
            for (LeaseLoss.Cause cause : LeaseLoss.Cause.values()) {
                losses.withTags(tags.and("cause", value(cause)));
            }
            acquire.withTags(tags.and("outcome", value(Failure.UNAVAILABLE)));
            acquire.withTags(tags.and("outcome", value(Failure.REFUSED)));
            renewals.withTags(tags.and("outcome", "unanswered"));
            Gauges values = GAUGES.computeIfAbsent(registry, r -> new ConcurrentHashMap<>())
                    .computeIfAbsent(tags, key -> new Gauges());
            Gauge.builder("holdfast.lock.held", values.held, Set::size)
                    .description("Locks currently held")
                    .tags(tags)
                    .register(registry);
            TimeGauge.builder(
                            "holdfast.lock.held.longest",
                            values,
                            TimeUnit.NANOSECONDS,
                            each -> each.longestHoldNanos(now()))
                    .description("Age of the oldest current hold, except the terms of elections")
                    .tags(tags)
                    .register(registry);
            Gauge.builder("holdfast.lock.waiting", values.waiting, AtomicInteger::get)
                    .description("Calls currently waiting for a lock")
                    .tags(tags)
                    .register(registry);
            return values;
        }

        private long now() {
            return registry.config().clock().monotonicTime();
        }

        private static String value(Enum<?> constant) {
            return constant.name().toLowerCase(Locale.ROOT);
        }

        @Override
        public void contended(LockEvent event) {
            gauges(tags(event)).waiting.incrementAndGet();
        }

        @Override
        public void acquired(LockEvent event) {
            Gauges values = gauges(tags(event));
            Hold begun = new Hold(id, event.call());
            values.held.add(begun);
            values.grantedAtNanos.put(begun, now());
            recordAcquire(event, "acquired");
        }

        @Override
        public void elected(LockEvent event) {
            gauges(tags(event)).grantedAtNanos.remove(new Hold(id, event.call()));
        }

        @Override
        public void failed(LockEvent event, Failure why) {
            recordAcquire(event, value(why));
        }

        private void recordAcquire(LockEvent event, String outcome) {
            Tags all = tags(event);
            Gauges values = gauges(all);
            if (event.contended()) {
                values.waiting.decrementAndGet();
            }
            acquire.withTags(all.and("outcome", outcome)).record(event.elapsed());
        }

        @Override
        public void renewed(LockEvent event) {
            renewals.withTags(tags(event).and("outcome", "confirmed")).increment();
        }

        @Override
        public void renewalFailed(LockEvent event, Throwable cause) {
            renewals.withTags(tags(event).and("outcome", "unanswered")).increment();
        }

        @Override
        public void lost(LockEvent event, LeaseLoss loss) {
            losses.withTags(tags(event).and("cause", value(loss.cause()))).increment();
            recordHold(event, "lost");
        }

        @Override
        public void released(LockEvent event, ReleaseOutcome outcome) {
            recordHold(event, value(outcome));
        }

        private void recordHold(LockEvent event, String end) {
            Tags all = tags(event);
            Hold ended = new Hold(id, event.call());
            gauges(all).held.remove(ended);
            gauges(all).grantedAtNanos.remove(ended);
            hold.withTags(all.and("end", end)).record(event.elapsed());
        }
    }
}
