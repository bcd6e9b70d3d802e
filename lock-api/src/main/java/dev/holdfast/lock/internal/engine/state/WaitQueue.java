package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.internal.event.EventSequencer;
import dev.holdfast.lock.spi.BackendException;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The state that only a contended {@link LockEntry} needs. Guarded by the mutex of the {@link LockTable}. */
public final class WaitQueue {
    /**
     * The outcome of the latest request for the lock. It decides whether a caller that never had a turn ends as busy
     * or as unavailable.
     *
     * @param known whether any request has ended
     * @param failure the failure of the latest request, or null if the server responded
     * @param readerGranted whether the latest request was granted as a reader, so that no writer was in its way
     */
    public record Status(boolean known, @Nullable BackendException failure, boolean readerGranted) {
        static final Status UNKNOWN = new Status(false, null, false);
        static final Status BUSY = new Status(true, null, false);
        static final Status READER_GRANTED = new Status(true, null, true);
    }

    /** The callers without a turn, in the order of their calls. */
    @SuppressWarnings("JdkObsolete") // an ArrayDeque loses all its elements if it cannot grow
    final Deque<Waiter> waiters = new LinkedList<>();
    /** The attempts with a turn, apart from the entry's current one. */
    final List<LockAttempt> contenders = new ArrayList<>();

    private Status status = Status.UNKNOWN;
    /** The events of the latest grant that has listeners. */
    private @Nullable EventSequencer latestEvents;

    Status status() {
        return status;
    }

    void recordResponse(@Nullable BackendException failure) {
        status = failure == null ? Status.BUSY : new Status(true, failure, false);
    }

    void recordSharedGrant() {
        status = Status.READER_GRANTED;
    }

    /**
     * Orders the events of a new grant after those of the previous hold.
     *
     * @param previous the entry's current attempt, which may have been granted before this queue existed
     */
    void orderEvents(LockAttempt granted, @Nullable LockAttempt previous) {
        EventSequencer events = granted.caller().events();
        if (!events.hasListeners()) {
            return;
        }
        if (latestEvents != null) {
            events.orderAfter(latestEvents);
        } else if (previous != null && previous.wasGranted()) {
            events.orderAfter(previous.caller().events());
        }
        latestEvents = events;
    }
}
