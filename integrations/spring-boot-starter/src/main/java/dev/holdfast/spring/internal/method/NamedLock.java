package dev.holdfast.spring.internal.method;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.internal.name.NameExpression;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** One name of an annotation, with that annotation's mode and durations. */
record NamedLock(
        NameExpression name,
        boolean shared,
        Optional<Duration> lease,
        Optional<Duration> holdAtLeast,
        Optional<Duration> maxHold) {
    LockRequest request(String evaluatedName) {
        LockRequest request = LockRequest.of(evaluatedName).awaitOnClose();
        request = shared ? request.shared() : request;
        request = lease.map(request::lease).orElse(request);
        request = holdAtLeast.map(request::holdAtLeast).orElse(request);
        return maxHold.map(request::maxHold).orElse(request);
    }

    boolean mayCover(NamedLock other) {
        return (!shared || other.shared) && name.mayEqual(other.name);
    }

    List<Optional<Duration>> durations() {
        return List.of(lease, holdAtLeast, maxHold);
    }
}
