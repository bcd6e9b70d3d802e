package dev.holdfast.lock.redis.client.jedis;

import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedList;
import java.util.List;

/** The requests that wait to be written to a connection, those with priority first. This class is not thread-safe. */
@SuppressWarnings("JdkObsolete") // An ArrayDeque that fails to grow on a full heap loses its elements.
final class UnsentRequests {
    private final Deque<PipelinedRequest> withPriority = new LinkedList<>();
    private final Deque<PipelinedRequest> others = new LinkedList<>();

    /** Adds requests ahead of or behind the others of the same priority, keeping their order. */
    void add(List<PipelinedRequest> requests, boolean atHead) {
        for (int i = 0; i < requests.size(); i++) {
            PipelinedRequest request = requests.get(atHead ? requests.size() - 1 - i : i);
            if (atHead) {
                queueOf(request).addFirst(request);
            } else {
                queueOf(request).addLast(request);
            }
        }
    }

    private Deque<PipelinedRequest> queueOf(PipelinedRequest request) {
        return request.hasPriority() ? withPriority : others;
    }

    boolean isEmpty() {
        return withPriority.isEmpty() && others.isEmpty();
    }

    PipelinedRequest removeNext() {
        return withPriority.isEmpty() ? others.remove() : withPriority.remove();
    }

    boolean remove(PipelinedRequest request) {
        return queueOf(request).remove(request);
    }

    List<PipelinedRequest> removeAll() {
        List<PipelinedRequest> all = new ArrayList<>(withPriority);
        all.addAll(others);
        withPriority.clear();
        others.clear();
        return all;
    }
}
