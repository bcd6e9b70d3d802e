package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Decides which deployment a list of addresses means, if their servers belong to several. */
final class Majority {
    private Majority() {}

    /** Returns the views of the deployment that more than half of the views describe, or an empty list. */
    static <V> List<V> of(List<V> views, BiPredicate<V, V> sameDeployment) {
        for (V view : views) {
            List<V> group = views.stream()
                    .filter(other -> sameDeployment.test(view, other))
                    .toList();
            if (group.size() > views.size() / 2) {
                return group;
            }
        }
        return List.of();
    }

    /** Returns the failure of opening a client on servers that have no majority. */
    static BackendException missing(Stream<InetSocketAddress> servers, String deployments) {
        return RedisErrors.notSent(
                servers.map(LockOptions::show).sorted().collect(Collectors.joining(",")),
                "these servers belong to different " + deployments
                        + ", which would grant the same lock twice; list only"
                        + " the addresses of the one that the other clients use",
                null);
    }
}
