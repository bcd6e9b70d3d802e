package dev.holdfast.spring.internal.blocking;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.internal.method.LockedMethod;
import java.util.List;

/** Observes the time until a blocking method may run. This interface keeps Micrometer optional. */
public interface AcquisitionObserver {
    AcquisitionObserver NONE = (method, requests) -> Span.NONE;

    Span start(LockedMethod method, List<LockRequest> requests);

    /** One acquisition. An outcome ends the span, and a failure after that is ignored. */
    interface Span {
        Span NONE = new Span() {};

        default void acquired() {}

        default void skipped() {}

        default void failed(Throwable failure) {}
    }
}
