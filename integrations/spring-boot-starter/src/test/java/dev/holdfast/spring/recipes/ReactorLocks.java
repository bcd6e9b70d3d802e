package dev.holdfast.spring.recipes;

import dev.holdfast.lock.Lease;
import dev.holdfast.spring.CurrentLock;
import dev.holdfast.spring.DistributedLock;
import java.util.function.Function;
import org.springframework.stereotype.Component;
import reactor.core.publisher.Mono;

@Component
public class ReactorLocks {
    @DistributedLock(name = "#p0", onCancel = "finish")
    public <T> Mono<T> withLock(String name, Function<Lease, Mono<T>> work) {
        return work.apply(CurrentLock.lease());
    }
}
