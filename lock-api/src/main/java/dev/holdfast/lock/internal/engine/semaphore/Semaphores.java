package dev.holdfast.lock.internal.engine.semaphore;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.state.LeaseHandle;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** The semaphores that one client is using or has used recently. This class is thread-safe. */
public final class Semaphores {
    /** How many semaphores without a call are remembered. A forgotten one loses only its time slices. */
    private static final int MAX_IDLE = 256;

    /** The parts of the engine that lie above this package. */
    public interface Engine {
        LeaseHandle handleOf(Lease lease);

        boolean isClosed();

        /** Waits for a lock without a limit and unseen by listeners. Cancelling the future withdraws the request. */
        CompletableFuture<Lease> acquireInBackground(RequestSpec request);
    }

    /** The state that a client's calls with the same name and permit count share. */
    record Shared(PermitHints hints, PermitWaiters waiters, QueueWatch watch, AtomicInteger users) {}

    private record Key(String name, int permits) {}

    private final Engine engine;
    private final EngineConfig config;
    private final Mutex mutex = new Mutex();
    private final Map<Key, Shared> active = new HashMap<>();
    private final Map<Key, Shared> idle = new LinkedHashMap<>();

    public Semaphores(Engine engine, EngineConfig config) {
        this.engine = engine;
        this.config = config;
    }

    Engine engine() {
        return engine;
    }

    /** Returns the state of the request's semaphore. {@link #leave} must follow. */
    Shared enter(RequestSpec request) {
        return mutex.get(() -> {
            Shared shared = active.computeIfAbsent(new Key(request.name(), request.permits()), this::recallOrCreate);
            shared.users().incrementAndGet();
            return shared;
        });
    }

    private Shared recallOrCreate(Key key) {
        Shared known = idle.remove(key);
        if (known != null) {
            return known;
        }
        PermitHints hints = new PermitHints(config, key.permits());
        return new Shared(
                hints,
                new PermitWaiters(engine, key.permits()),
                new QueueWatch(config.time(), hints),
                new AtomicInteger());
    }

    void leave(RequestSpec request, Shared shared) {
        Key key = new Key(request.name(), request.permits());
        mutex.run(() -> {
            if (shared.users().decrementAndGet() == 0) {
                active.remove(key);
                idle.put(key, shared);
                if (idle.size() > MAX_IDLE) {
                    idle.remove(idle.keySet().iterator().next());
                }
            }
        });
    }

    /** Tells the client's waiters that its hold of a permit has ended. */
    void released(RequestSpec request, int permit) {
        Shared shared = enter(request);
        try {
            shared.hints().recordRelease(permit);
            shared.waiters().wakeFirst();
        } finally {
            leave(request, shared);
        }
    }

    /** Wakes all waiters, so that they notice that the client is closed. */
    public void wakeAll() {
        mutex.get(() -> List.copyOf(active.values()))
                .forEach(shared -> shared.waiters().wakeAll());
    }
}
