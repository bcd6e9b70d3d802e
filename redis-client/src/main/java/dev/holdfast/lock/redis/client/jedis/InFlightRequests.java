package dev.holdfast.lock.redis.client.jedis;

import java.util.Deque;
import java.util.LinkedList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The requests on one connection that have no response yet, oldest first. The newest ones may still be in the
 * connection's output buffer. Only {@link #anyCancelled} is thread-safe.
 */
@SuppressWarnings("NonAtomicVolatileUpdate") // The queue's mutex guards all updates.
final class InFlightRequests {
    // An ArrayDeque that fails to grow on a full heap loses its elements.
    @SuppressWarnings("JdkObsolete")
    private final Deque<PipelinedRequest> requests = new LinkedList<>();

    private int bytes;
    private int flushes;
    private volatile int cancelled;

    /** Adds a request that has been encoded. */
    void add(PipelinedRequest request) {
        request.flushed = false;
        requests.add(request);
        request.inFlight = true;
        bytes += request.encodedSize;
        cancelled += request.cancelled ? 1 : 0;
    }

    /** Marks a request, which need not be in flight, as cancelled. */
    void cancel(PipelinedRequest request) {
        cancelled += request.inFlight && !request.cancelled ? 1 : 0;
        request.cancelled = true;
    }

    /** Records that the output buffer has been flushed after the newest request. */
    void flushed() {
        requests.getLast().flushed = true;
        flushes++;
    }

    /** Returns whether a request has been added since the last flush. */
    boolean needsFlush() {
        return !requests.isEmpty() && !requests.getLast().flushed;
    }

    /** Returns the number of flushes whose last request has no response yet. */
    int flushes() {
        return flushes;
    }

    int bytes() {
        return bytes;
    }

    boolean anyCancelled() {
        return cancelled > 0;
    }

    boolean allCancelled() {
        return cancelled == requests.size();
    }

    @Nullable
    PipelinedRequest oldest() {
        return requests.peek();
    }

    @Nullable
    PipelinedRequest removeOldest() {
        PipelinedRequest request = requests.poll();
        if (request != null) {
            request.inFlight = false;
            cancelled -= request.cancelled ? 1 : 0;
            bytes -= request.encodedSize;
            flushes -= request.flushed ? 1 : 0;
        }
        return request;
    }

    List<PipelinedRequest> removeAll() {
        List<PipelinedRequest> all = List.copyOf(requests);
        while (!requests.isEmpty()) {
            removeOldest();
        }
        return all;
    }
}
