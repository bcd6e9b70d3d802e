package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ElectionTest extends VirtualTimeTestBase {
    private static final LockRequest LEADER = X.lease(s(3));

    private final List<String> log = new CopyOnWriteArrayList<>();

    /** Leads until it is interrupted, and then takes some time to stop. */
    private LockClient.Body<InterruptedException> leader(String name, Duration stopping) {
        return term -> {
            log.add(name + " leads " + term.token());
            try {
                time.sleep(Duration.ofDays(1));
            } catch (InterruptedException e) {
                time.sleep(stopping);
                log.add(name + " stops " + term.state());
                throw e;
            }
        };
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 20})
    void noSuccessorStartsWhileAClosingLeadersBodyRuns(int secondsToStop) throws Exception {
        timed(() -> {
            try (LockClient a = open();
                    LockClient b = other()) {
                Election first = a.elect(LEADER.label("a"), leader("a", s(secondsToStop)));
                time.sleep(s(1));
                try (Election second = b.elect(LEADER, leader("b", s(0)))) {
                    time.sleep(s(10));
                    assertThat(first.leadership().map(Lease::token)).contains(1L);
                    assertThat(second.leadership()).isEmpty();
                    assertThat(b.inspect("x").flatMap(LockStatus::holder).flatMap(LockStatus.Holder::label))
                            .contains("a");

                    long closedAt = time.nanoTime();
                    first.close();
                    assertThat(since(closedAt)).isEqualTo(s(Math.min(secondsToStop, 5)));
                    assertThat(warnings).hasSize(secondsToStop > 5 ? 1 : 0);
                    time.sleep(s(30));
                    assertThat(first.leadership()).isEmpty();
                }
            }
        });
        assertThat(log).containsExactly("a leads 1", "a stops HELD", "b leads 2", "b stops HELD");
        assertThat(server.size()).isZero();
    }

    @Test
    void aPartitionedLeaderIsInterruptedBeforeItsSuccessorStartsAndStaysAFollower() throws Exception {
        timed(() -> {
            try (LockClient a = open();
                    LockClient b = other();
                    Election first = a.elect(LEADER, leader("a", s(0)))) {
                time.sleep(s(1));
                try (Election second = b.elect(LEADER, leader("b", s(0)))) {
                    link.hold();
                    time.sleep(s(60));
                    assertThat(warnings)
                            .filteredOn(text -> text.contains("still trying"))
                            .hasSize(1);
                    link.mend();
                    time.sleep(s(10));
                    assertThat(first.leadership()).isEmpty();
                    assertThat(second.leadership()).isPresent();
                }
                time.sleep(s(10));
                assertThat(first.leadership()).isPresent();
            }
        });
        assertThat(log)
                .startsWith("a leads 1", "a stops LOST", "b leads 2", "b stops HELD")
                .hasSize(6);
    }

    @Test
    void aCandidateLogsAnOutageThatKeepsItsLazyClientFromConnecting() throws Exception {
        provider.openFailure = new BackendException(BackendException.Kind.UNAVAILABLE, "no route", null);
        timed(() -> {
            try (LockClient locks = open("connect", "lazy");
                    Election election = locks.elect(LEADER, leader("a", s(0)))) {
                time.sleep(s(60));
                assertThat(warnings).singleElement().asString().contains("no route", "still trying");
                provider.openFailure = null;
                time.sleep(s(1));
                assertThat(election.leadership()).isPresent();
            }
        });
    }

    @Test
    void aRevokedLeaderLeadsAgainOnlyAfterItsBodyHasReturned() throws Exception {
        timed(() -> {
            try (LockClient locks = open();
                    Election election = locks.elect(LEADER, leader("a", s(4)))) {
                time.sleep(s(1));
                server.revoke("holdfast", "x");
                time.sleep(s(3));
                assertThat(election.leadership()).isEmpty();
                assertThat(log).containsExactly("a leads 1");
                time.sleep(s(60));
                assertThat(log).containsExactly("a leads 1", "a stops LOST", "a leads 2");
            }
        });
    }

    @Test
    void aLossAtTheEndOfATermDoesNotInterruptTheNext() throws Exception {
        AtomicInteger terms = new AtomicInteger();
        timed(() -> {
            try (LockClient locks = open();
                    Election election = locks.elect(X.fixedLease(s(1)), term -> {
                        assertThat(Thread.interrupted()).isFalse();
                        time.sleep(ms(500));
                        terms.incrementAndGet();
                        time.sleep(term.remaining());
                    })) {
                time.sleep(ms(19_800));
                assertThat(election.leadership()).isEmpty();
            }
        });
        assertThat(terms).hasValue(10);
    }

    @Test
    void refusalsAndFailingBodiesAreLoggedAndSurvived() throws Exception {
        provider.acquire = (memory, attempt, deadline) -> {
            if (since(0).compareTo(s(5)) < 0) {
                throw new BackendException(BackendException.Kind.REFUSED, "wrong password", null);
            }
            return null;
        };
        timed(() -> {
            try (LockClient locks = open();
                    Election election = locks.elect(LEADER, term -> {
                        if (term.token() < 3) {
                            throw new AssertionError("a bug");
                        }
                        leader("a", s(0)).run(term);
                    })) {
                time.sleep(s(20));
                assertThat(election.leadership()).isPresent();
            }
        });
        assertThat(log).containsExactly("a leads 3", "a stops HELD");
        assertThat(warnings)
                .containsExactly(
                        "The campaign for \"x\" failed; campaigning again",
                        "The leader of \"x\" failed; campaigning again",
                        "The leader of \"x\" failed; campaigning again");
    }

    @ParameterizedTest
    @ValueSource(strings = {"true", "false"})
    void aCandidateThatIsClosedAtAnyMomentLeavesNothing(String fair) throws Exception {
        provider.subscribe = ReleaseSignals::subscribe;
        timed(() -> {
            link.delay(ms(5));
            try (LockClient locks = open("fair", fair);
                    LockClient rival = plain(server.link(), "fair", fair)) {
                for (int at = 0; at < 60; at += 2) {
                    Lease held = rival.acquire(X);
                    time.schedule(() -> time.execute(held::close), time.nanoTime() + ms(25).toNanos());
                    Election election = locks.elect(X, leader("a", s(0)));
                    time.sleep(ms(at));
                    election.close();
                    time.sleep(s(1));
                    assertThat(server.size())
                            .as("entries after closing at %d ms", at)
                            .isZero();
                }
            }
        });
        assertThat(log).isNotEmpty();
        assertThat(warnings).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 20})
    void closingTheClientInterruptsTheBodyAndFollowsTheShutdownRule(int secondsToStop) throws Exception {
        timed(() -> {
            LockClient locks = open();
            Election election = locks.elect(LEADER, term -> {
                assertThatThrownBy(() -> time.sleep(s(100))).isInstanceOf(InterruptedException.class);
                for (long from = time.nanoTime(); since(from).toSeconds() < secondsToStop; ) {
                    try {
                        time.sleep(ms(100));
                    } catch (InterruptedException e) {
                        log.add("told " + term.state());
                    }
                }
            });
            time.sleep(s(1));
            locks.close();
            assertThat(election.leadership()).isEmpty();
            assertThat(server.isHeld("holdfast", "x")).isEqualTo(secondsToStop > 5);
            assertThat(log).isEqualTo(secondsToStop > 5 ? List.of("told LOST") : List.of());
            time.sleep(s(30));
            assertThat(provider.acquires).hasValue(1);
            assertThatThrownBy(() -> locks.elect(LEADER, term -> {})).isInstanceOf(IllegalStateException.class);
        });
    }

    @Test
    void aBodyCanCloseItsOwnElection() throws Exception {
        CompletableFuture<Election> self = new CompletableFuture<>();
        timed(() -> {
            try (LockClient locks = open()) {
                self.complete(locks.elect(LEADER, term -> {
                    join(self).close();
                    log.add(since(0) + " " + Thread.interrupted());
                }));
                time.sleep(s(10));
                assertThat(server.size()).isZero();
            }
        });
        assertThat(log).containsExactly("PT0S true");
    }

    @Test
    void permitsGiveSeveralLeaders() throws Exception {
        timed(() -> {
            try (LockClient locks = open()) {
                List<Election> elections = List.of("a", "b", "c").stream()
                        .map(name -> locks.elect(LEADER.permits(2), leader(name, s(0))))
                        .toList();
                time.sleep(s(10));
                assertThat(elections)
                        .filteredOn(election -> election.leadership().isPresent())
                        .hasSize(2);
            }
        });
        assertThat(server.size()).isZero();
    }

    @Test
    void anInvalidRequestIsRefusedAtOnce() throws Exception {
        timed(() -> {
            try (LockClient locks = open()) {
                assertThatThrownBy(() -> locks.elect(X.owner("o"), term -> {}))
                        .isInstanceOf(IllegalArgumentException.class)
                        .hasMessageContainingAll("owner()", "elect()");
                assertThatThrownBy(() -> locks.elect(X.maxHold(s(1)).holdAtLeast(s(2)), term -> {}))
                        .isInstanceOf(IllegalArgumentException.class);
            }
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void releasingTheTermsLeaseStepsDown(boolean async) throws Exception {
        timed(() -> {
            try (LockClient a = open();
                    LockClient b = other();
                    Election first = a.elect(LEADER, leader("a", s(4)))) {
                time.sleep(s(1));
                try (Election second = b.elect(LEADER, leader("b", s(0)))) {
                    Lease term = first.leadership().orElseThrow();
                    assertThat(async ? join(term.releaseAsync()) : term.release())
                            .isEqualTo(ReleaseOutcome.RELEASED);
                    assertThat(first.leadership()).isEmpty();
                    time.sleep(s(10));
                    assertThat(second.leadership()).isPresent();
                }
                time.sleep(s(10));
            }
        });
        assertThat(log)
                .containsExactly(
                        "a leads 1", "a stops RELEASED", "b leads 2", "b stops HELD", "a leads 3", "a stops HELD");
        assertThat(warnings).isEmpty();
    }

    @Test
    void closingAfterSteppingDownWarnsAboutASlowBodyAndDoesNotInterruptItAgain() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                try (Election election = client.elect(LEADER, leader("a", s(8)))) {
                    time.sleep(s(1));
                    election.leadership().orElseThrow().close();
                    time.sleep(s(1));
                }
                assertThat(warnings).singleElement().asString().contains("keeps the lock");
            }
        });
        assertThat(log).containsExactly("a leads 1", "a stops RELEASED");
    }
}
