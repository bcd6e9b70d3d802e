package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Backends with a defect in closing or freeing resources. */
final class LifecycleSaboteurs {
    private LifecycleSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "does not end a wait when its client is closed",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireAttempt attempt(AcquireAttempt attempt) {
                                return new ForwardingAttempt(attempt) {
                                    @Override
                                    public void onCancel(Runnable action) {}
                                };
                            }
                        },
                        "should have ended",
                        "C1_closingEndsWaiters"),
                Saboteur.of(
                        "frees the locks of all clients when one is closed",
                        () -> new BackendInterceptor() {
                            @Override
                            void close(Client client) {
                                for (Held held : current.values()) {
                                    server().revoke(held.client.namespace, held.attempt.name());
                                }
                            }
                        },
                        "",
                        "C6_closingOneClientLeavesOthersAlone",
                        "L12_closingDoesNotShortenTheMinimumHoldTime",
                        "C1_closingEndsWaiters",
                        "L11_minimumHoldIsKeptAfterEarlierLocks"),
                Saboteur.of(
                                "keeps its subscriptions",
                                () -> new BackendInterceptor() {
                                    @Override
                                    Subscription subscribe(
                                            Client client, String name, Runnable mayBeFree, long deadline)
                                            throws BackendException, InterruptedException {
                                        super.subscribe(client, name, mayBeFree, deadline);
                                        return () -> {};
                                    }
                                },
                                "the servers have 100 entries left",
                                "C8_idleLocksUseNoServerMemory",
                                "W6_allWaitersInterruptedAtOnceLeaveNothing",
                                "C5_noEntryIsLeftOnTheServers")
                        .onUnfairServer(),
                Saboteur.of(
                        "remembers every name",
                        () -> new BackendInterceptor() {
                            private final Set<String> names = ConcurrentHashMap.newKeySet();

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                names.add(attempt.name());
                                return client.memory.acquire(attempt, deadline);
                            }
                        },
                        "the heap has grown by",
                        "C8_idleLocksUseNoClientMemory"));
    }
}
