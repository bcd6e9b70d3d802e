package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.PollingBackend;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The base class and the engine's rules for polled backends, on a store that never expires a lock. */
@Timeout(60)
class PollingBackendTest extends VirtualTimeTestBase {
    private final Map<String, String> owners = new ConcurrentHashMap<>();
    private final AtomicInteger responsesToLose = new AtomicInteger();
    private final AtomicInteger takes = new AtomicInteger();
    private final List<Long> takeTimes = new CopyOnWriteArrayList<>();
    private final AtomicInteger queueTakes = new AtomicInteger();
    private volatile Duration latency = Duration.ZERO;

    private LockClient openPolled(Duration interval) {
        LockProvider polled = new ScriptedProvider(link) {
            @Override
            public LockBackend open(LockOptions options, TimeSource unused) {
                return new Store(interval);
            }
        };
        return LockClient.open(polled, LockOptions.builder("memory").build(), time);
    }

    private final class Store extends PollingBackend {
        private final Observed observed = new Observed(
                provider.declared().toBuilder()
                        .waiting(Waiting.POLLED)
                        .fairness(Fairness.NONE)
                        .fencing(Fencing.NONE)
                        .tokenOrder()
                        .build(),
                List.of());

        Store(Duration interval) {
            super(time, interval, 2);
        }

        private boolean respond(boolean result) throws Exception {
            time.sleep(latency);
            if (responsesToLose.getAndUpdate(count -> Math.max(0, count - 1)) > 0) {
                throw new IOException("closed by a proxy");
            }
            return result;
        }

        @Override
        protected OptionalLong take(String name, String owner, Duration lease, Duration timeout) throws Exception {
            takes.incrementAndGet();
            takeTimes.add(time.nanoTime());
            if (name.endsWith("#queue")) {
                queueTakes.incrementAndGet();
            }
            return respond(owner.equals(owners.computeIfAbsent(name, free -> owner)))
                    ? OptionalLong.of(0)
                    : OptionalLong.empty();
        }

        @Override
        protected boolean extend(Grant grant, Duration lease, Duration timeout) throws Exception {
            return owns(grant, timeout);
        }

        @Override
        protected boolean owns(Grant grant, Duration timeout) throws Exception {
            return respond(grant.owner().equals(owners.get(grant.name())));
        }

        @Override
        protected boolean free(String name, String owner, Duration timeout) throws Exception {
            return respond(owners.remove(name, owner));
        }

        @Override
        protected boolean shouldResend(Throwable failure) {
            return failure instanceof IOException;
        }

        @Override
        public Observed observed() {
            return observed;
        }

        @Override
        public void close() {}
    }

    @ParameterizedTest
    @CsvSource({"1000, 100", "50, 100", "1000, 1500"})
    void clientsThatLoopShareTheLock(int jobMillis, int pollMillis) throws Exception {
        timed(() -> {
            List<CompletableFuture<Integer>> loops = new ArrayList<>();
            for (int i = 0; i < 2; i++) {
                loops.add(start(() -> {
                    int jobs = 0;
                    try (LockClient client = openPolled(ms(pollMillis))) {
                        for (; since(0).compareTo(s(60)) < 0; jobs++) {
                            client.run(X, lease -> time.sleep(ms(jobMillis)));
                        }
                    }
                    return jobs;
                }));
            }
            for (CompletableFuture<Integer> loop : loops) {
                assertThat(join(loop) * jobMillis).isGreaterThan(20_000);
            }
        });
    }

    @ParameterizedTest
    @CsvSource({"999, 10000, 0", "1000, 10000, 100", "1000, 0, 0", "1000, 150, 0"})
    void onlyAWaitingCallAfterATimeSlicePauses(int heldMillis, int waitMillis, int pauseMillis) throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                client.run(X, lease -> time.sleep(ms(heldMillis)));
                join(client.acquireAsync(X.waitUpTo(ms(waitMillis)))).close();
                assertThat(since(0)).isEqualTo(ms(heldMillis).plusMillis(pauseMillis));
            }
        });
    }

    /** Returns how long the client waits for a lock that another holder frees after the given time. */
    private Duration waitFor(LockClient client, Duration hold) throws InterruptedException {
        return waitFor(client, "x", hold);
    }

    private Duration waitFor(LockClient client, String name, Duration hold) throws InterruptedException {
        long from = time.nanoTime();
        owners.put(name, "another");
        time.schedule(() -> owners.remove(name), from + hold.toNanos());
        client.acquire(LockRequest.of(name)).close();
        return since(from);
    }

    @Test
    void pausesGrowWithTheWaitFromATenthOfTheIntervalToAllOfIt() throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                for (int round = 0; round < 40; round++) {
                    takeTimes.clear();
                    waitFor(client, ms(490));
                    for (int i = 1; i < takeTimes.size(); i++) {
                        long waited = takeTimes.get(i - 1) - takeTimes.get(0);
                        long limit = Math.max(ms(10).toNanos(), Math.min(ms(100).toNanos(), waited / 4));
                        assertThat(takeTimes.get(i) - takeTimes.get(i - 1)).isBetween(limit / 2 - 1, limit);
                    }
                    time.sleep(s(1));
                }
            }
        });
    }

    @ParameterizedTest
    @CsvSource({"0, 5, 30", "50, 50, 100", "300, 50, 100", "9000, 50, 100", "10000, 5, 10"})
    void aClientReturnsToACrowdedLockWithFullPauses(int absentMillis, int minPause, int maxPause) throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                waitFor(client, ms(610));
                time.sleep(ms(absentMillis));
                assertThat(waitFor(client, ms(1))).isBetween(ms(minPause), ms(maxPause));
            }
        });
    }

    @ParameterizedTest
    @CsvSource({"0, true", "200, false"})
    void aClientThatAlwaysWinsSoonIsSlowedIfItWaitsMostOfTheTime(int idleMillis, boolean slowed) throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                for (int i = 0; i < 100; i++) {
                    waitFor(client, ms(110));
                    time.sleep(ms(idleMillis));
                }
                takeTimes.clear();
                waitFor(client, ms(150));
                assertThat(Duration.ofNanos(takeTimes.get(1) - takeTimes.get(0)))
                        .isBetween(ms(slowed ? 20 : 5), ms(slowed ? 100 : 10));
            }
        });
    }

    @ParameterizedTest
    @CsvSource({"1, 900", "90, 10"})
    void aLongTurnEarnsNoQuickPolls(int holds, int holdMillis) throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                waitFor(client, s(9));
                for (int i = 0; i < holds; i++) {
                    client.run(X, lease -> time.sleep(ms(holdMillis)));
                }
                assertThat(waitFor(client, ms(1))).isBetween(ms(50), ms(100));
            }
        });
    }

    @Test
    void briefWaitsForManyNamesKeepTheQuickPolls() throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                List<CompletableFuture<Duration>> callers = new ArrayList<>();
                for (int i = 0; i < 24; i++) {
                    String prefix = i + "/";
                    callers.add(start(() -> {
                        List<Duration> waits = new ArrayList<>();
                        for (int call = 0; call < 30; call++) {
                            waits.add(waitFor(client, prefix + call % 10, ms(25)));
                        }
                        return Collections.max(waits);
                    }));
                }
                for (CompletableFuture<Duration> caller : callers) {
                    assertThat(join(caller)).isLessThan(ms(35));
                }
            }
        });
    }

    @Test
    void repeatedShortWaitsCountAsOneLongWait() throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                owners.put("x", "another");
                for (int i = 0; i < 3; i++) {
                    takes.set(0);
                    assertThat(client.tryAcquire(X.waitUpTo(ms(300)))).isEmpty();
                }
                assertThat(takes).hasValueLessThanOrEqualTo(1 + 300 / 50);
            }
        });
    }

    @ParameterizedTest
    @CsvSource({"100", "5000"})
    void aFollowerNeverPollsQuickly(int pollMillis) throws Exception {
        timed(() -> {
            owners.put("x", "the leader");
            try (LockClient client = openPolled(ms(pollMillis));
                    Election election = client.elect(X, lease -> {})) {
                time.sleep(ms(pollMillis).multipliedBy(4));
                assertThat(election.leadership()).isEmpty();
                assertThat(takes).hasValueBetween(4, 9);
            }
        });
    }

    @Test
    void aClientThatWaitsForHundredsOfNamesKeepsTheFullPauses() throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                for (int i = 0; i < 200; i++) {
                    owners.put("n" + i, "another");
                    var unused = client.acquireAsync(LockRequest.of("n" + i).waitUpTo(ms(300)));
                }
                time.sleep(ms(49));
                // The first names get one quick poll each.
                assertThat(takes).hasValue(200 + 31);
                time.sleep(s(3));
                assertThat(waitFor(client, ms(1))).isLessThan(ms(10));
            }
        });
    }

    /** Other clients can get the queue lock only between two turns. A time slice lasts for about nine calls here. */
    @Test
    void aClientThatReusesAPermitDoesNotKeepItsTurnForTheWholeTimeSlice() throws Exception {
        timed(() -> {
            latency = ms(4);
            try (LockClient client = openPolled(ms(100))) {
                Lease otherPermit = client.acquire(X.permits(2));
                List<CompletableFuture<Boolean>> callers = new ArrayList<>();
                for (int i = 0; i < 4; i++) {
                    callers.add(start(() -> {
                        for (int call = 0; call < 100; call++) {
                            client.run(X.permits(2), lease -> time.sleep(ms(6)));
                        }
                        return true;
                    }));
                }
                for (CompletableFuture<Boolean> caller : callers) {
                    join(caller);
                }
                otherPermit.close();
                assertThat(queueTakes).hasValueGreaterThan(100);
            }
        });
    }

    @Test
    void theFirstRequestOfAResentAcquireIsUndoneIfItArrivesLate() throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                responsesToLose.set(1);
                Lease lease = client.tryAcquire(X).orElseThrow();
                assertThat(lease.findToken()).isEmpty();
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
                time.sleep(s(1));
                owners.put("x", lease.id());
                time.sleep(s(1));
                assertThat(owners).isEmpty();
            }
        });
    }

    @Test
    void aRequestIsResentOnlyOnceAndReportsNoFalseLoss() throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                Lease lease = client.acquire(X);
                responsesToLose.set(1);
                assertThat(lease.release()).isEqualTo(ReleaseOutcome.UNKNOWN);
                time.sleep(s(1));
                responsesToLose.set(2);
                assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(LockUnavailableException.class);
                assertThat(takes).hasValue(3);
            }
        });
    }

    @Test
    void leasesSurviveAServerThatIsSlowerThanTheTimeout() throws Exception {
        timed(() -> {
            try (LockClient client = openPolled(ms(100))) {
                List<Lease> leases = new ArrayList<>();
                for (int i = 0; i < 40; i++) {
                    leases.add(client.acquire(LockRequest.of("n" + i)));
                }
                latency = s(3);
                var unused = client.acquireAsync(X.waitForever());
                time.sleep(s(120));
                assertThat(leases).allMatch(Lease::isHeld);
            }
        });
    }
}
