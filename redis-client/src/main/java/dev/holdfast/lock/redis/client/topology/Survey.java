package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Asks several servers concurrently for their views of a deployment. */
final class Survey<V> {
    /** A blocking query of one server. */
    interface Question<V> {
        V ask(InetSocketAddress server) throws BackendException, InterruptedException;
    }

    final Map<String, CompletableFuture<@Nullable Exception>> queries = new LinkedHashMap<>();
    final List<V> views = new CopyOnWriteArrayList<>();
    final CompletableFuture<Void> oneResponded = new CompletableFuture<>();
    /** Completes when the views suffice, or when all queries have ended. */
    final CompletableFuture<Void> finished = new CompletableFuture<>();

    private final TimeSource time;
    private final Predicate<List<V>> suffice;

    /** Starts the queries. */
    Survey(TimeSource time, Collection<InetSocketAddress> servers, Question<V> question, Predicate<List<V>> suffice) {
        this.time = time;
        this.suffice = suffice;
        for (InetSocketAddress server : servers) {
            queries.put(LockOptions.show(server), Queries.start(time, () -> {
                views.add(question.ask(server));
                oneResponded.complete(null);
                if (suffice.test(List.copyOf(views))) {
                    finished.complete(null);
                }
            }));
        }
        var unused = CompletableFuture.allOf(queries.values().toArray(CompletableFuture<?>[]::new))
                .thenRun(() -> finished.complete(null));
    }

    /** Returns whether the views that arrive before the deadline suffice. */
    boolean sufficesBy(long deadline) throws InterruptedException {
        time.await(finished, deadline);
        return suffice.test(List.copyOf(views));
    }
}
