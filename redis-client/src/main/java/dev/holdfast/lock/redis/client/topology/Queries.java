package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.TimeSource;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Runs discovery queries in the background, encodes and decodes their commands, and explains their failures. */
final class Queries {
    /** A blocking query of one server. */
    interface Query {
        void run() throws BackendException, InterruptedException;
    }

    private Queries() {}

    /** Starts a query, and returns a future of its failure, which completes with null if the query succeeds. */
    static CompletableFuture<@Nullable Exception> start(TimeSource time, Query query) {
        CompletableFuture<@Nullable Exception> failure = new CompletableFuture<>();
        time.execute(() -> failure.complete(run(query)));
        return failure;
    }

    /** Runs a query, and returns its failure, or null if it succeeds. */
    static @Nullable Exception run(Query query) {
        try {
            query.run();
            return null;
        } catch (BackendException | RuntimeException e) {
            return e;
        } catch (LinkageError e) {
            return RedisErrors.versionConflict(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return e;
        }
    }

    /**
     * Explains why no query has succeeded: as a refusal if any server refused, and otherwise as unavailability.
     *
     * @param queries the results of {@link #start}, by server
     * @throws LockConfigurationException if a query threw one
     */
    static BackendException noneSucceeded(String summary, Map<String, CompletableFuture<@Nullable Exception>> queries) {
        Map<String, String> errors = new TreeMap<>();
        BackendException refusal = null;
        for (var query : queries.entrySet()) {
            Exception failure = query.getValue().getNow(null);
            if (failure instanceof LockConfigurationException misconfigured) {
                throw misconfigured;
            }
            if (failure instanceof BackendException backend && !backend.isTransient()) {
                refusal = backend;
            }
            errors.put(
                    query.getKey(),
                    failure instanceof BackendException
                            ? String.valueOf(failure.getMessage())
                            : query.getKey() + ": " + (failure == null ? "no response in time" : failure));
        }
        String message = errors.values().stream().collect(Collectors.joining("; ", summary + ": ", ""));
        return new BackendException(refusal == null ? Kind.UNAVAILABLE : Kind.REFUSED, message, refusal, errors);
    }

    static byte[][] command(String... words) {
        return Arrays.stream(words)
                .map(word -> word.getBytes(StandardCharsets.UTF_8))
                .toArray(byte[][]::new);
    }

    /** Returns the elements of a list in a response; none for a null response. */
    static List<?> list(@Nullable Object response) {
        return response instanceof List<?> elements ? elements : List.of();
    }

    /** Returns a string or a number in a response as text; an empty string for a null response. */
    static String text(@Nullable Object response) {
        if (response instanceof byte[] bytes) {
            return new String(bytes, StandardCharsets.UTF_8);
        }
        return response == null ? "" : response.toString();
    }

    static int integer(@Nullable Object response) {
        return Integer.parseInt(text(response));
    }
}
