package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.LockBackend.Observed;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LockGuaranteesTest {
    private static final Fault[] ALL =
            Arrays.stream(Fault.values()).filter(Fault::isClaimable).toArray(Fault[]::new);

    private static LockGuarantees.Builder strong() {
        return LockGuarantees.builder()
                .scope(Scope.CLUSTER)
                .exclusion()
                .tokenOrder(ALL)
                .progress()
                .impossible()
                .fencing(Fencing.DURABLE)
                .hold(HoldModel.SESSION)
                .orphanBound(Duration.ofSeconds(1))
                .reentrancy(Reentrancy.NONE)
                .fairness(Fairness.NONE)
                .waiting(Waiting.POLLED)
                .toleratedNodeLosses("none")
                .needs();
    }

    @Test
    void unsetDimensionsAreListed() {
        assertThatThrownBy(() -> LockGuarantees.builder().scope(Scope.SERVER).build())
                .isInstanceOf(IllegalStateException.class)
                .hasMessage(
                        "Guarantee dimensions are not set: exclusion, tokenOrder, progress, impossible, fencing, hold,"
                                + " orphanBound, reentrancy, fairness, waiting, toleratedNodeLosses, needs");
    }

    @Test
    void contradictionsAreRejected() {
        assertThatThrownBy(() -> strong().exclusion(Fault.EMPTY_RESTART).build())
                .hasMessageContaining("EXCLUSION under EMPTY_RESTART: no provider can claim");
        assertThatThrownBy(() -> strong().impossible(Fault.FAILOVER).build())
                .hasMessageContaining("TOKEN_ORDER under FAILOVER: the fault is listed as impossible");
        assertThatThrownBy(() -> strong().progress(Fault.CLOCK_JUMP).build())
                .hasMessageContaining("PROGRESS can be claimed");
        assertThatThrownBy(() -> strong().fencing(Fencing.UNIQUE).build())
                .hasMessageContaining("tokenOrder needs fencing");
        assertThatThrownBy(() -> strong().tokenOrder().build()).hasMessageContaining("fencing DURABLE needs");
        assertThatThrownBy(() -> strong().orphanBound(Duration.ZERO).build()).hasMessageContaining("orphanBound");
        assertThatThrownBy(() -> strong().impossible(Fault.BACKUP_RESTORE).build())
                .hasMessageContaining("possible everywhere");
    }

    @Test
    void correctnessIsDerivedFromTokensAndEveryFaultThatCanOccur() {
        assertThat(strong().build().safety()).isEqualTo(Safety.CORRECTNESS);
        assertThat(strong().fencing(Fencing.ORDERED).build().safety()).isEqualTo(Safety.EFFICIENCY);
        for (Fault fault : ALL) {
            LockGuarantees.Builder uncovered = strong().without(Property.TOKEN_ORDER, fault);
            assertThat(uncovered.build().safety()).as(fault.name()).isEqualTo(Safety.EFFICIENCY);
            assertThat(uncovered.impossible(fault).build().safety())
                    .as(fault.name())
                    .isEqualTo(Safety.CORRECTNESS);
        }
    }

    /** Examples are Redis without an append-only file and MySQL with lazy flushing. */
    @Test
    void observedFencingIsDurableOnlyIfTokensCannotDecrease() {
        assertThat(Observed.of(strong(), List.of()).effective()).isEqualTo(strong().build());
        for (Fault fault : ALL) {
            LockGuarantees lowered = Observed.of(strong().without(Property.TOKEN_ORDER, fault), List.of())
                    .effective();
            assertThat(lowered.fencing()).as(fault.name()).isEqualTo(Fencing.ORDERED);
            assertThat(lowered.tokenOrder()).as(fault.name()).hasSize(ALL.length - 1);
        }
        LockGuarantees none = Observed.of(strong().tokenOrder().fencing(Fencing.NONE), List.of())
                .effective();
        assertThat(none.fencing()).isEqualTo(Fencing.NONE);
    }

    private static LockGuarantees.Builder singleServer(Fault... alsoImpossible) {
        Fault[] impossible = Stream.concat(Stream.of(Fault.NODE_LOSS, Fault.NODE_PARTITION), Stream.of(alsoImpossible))
                .toArray(Fault[]::new);
        return strong().exclusion().tokenOrder(Fault.SERVER_RESTART).impossible(impossible);
    }

    @Test
    void progressUnderANodeFaultNeedsACluster() {
        Require cluster =
                Require.parse("survives:progress:node-loss+node-partition").get(0);
        LockGuarantees.Builder claiming = strong().progress(Fault.NODE_LOSS, Fault.NODE_PARTITION);

        assertThat(cluster.unmetBy(singleServer(Fault.FAILOVER).build()))
                .containsExactly("PROGRESS does not survive [NODE_LOSS, NODE_PARTITION]");
        assertThat(Stream.of("none", "0 of 2", "unknown"))
                .noneMatch(losses -> cluster.unmetBy(
                                claiming.toleratedNodeLosses(losses).build())
                        .isEmpty());
        assertThat(cluster.unmetBy(claiming.toleratedNodeLosses("1 of 3").build()))
                .isEmpty();
        assertThat(singleServer(Fault.FAILOVER).build().survives(Property.PROGRESS, Fault.FAILOVER))
                .isFalse();
    }

    @Test
    void aLostServerKeepsExclusionUnlessAReplicaCanTakeOver() {
        assertThat(singleServer(Fault.FAILOVER).build().survives(Property.EXCLUSION, Fault.NODE_LOSS))
                .isTrue();
        assertThat(Require.survives(Property.EXCLUSION, Fault.NODE_LOSS)
                        .unmetBy(singleServer().build()))
                .singleElement()
                .asString()
                .contains("because a failover can follow");
        assertThat(singleServer().exclusion(Fault.FAILOVER).build().survives(Property.EXCLUSION, Fault.NODE_LOSS))
                .isTrue();
    }

    @Test
    void tokenOrderNeedsTokensEvenUnderAnImpossibleFault() {
        LockGuarantees.Builder server = singleServer(Fault.FAILOVER);
        assertThat(server.build().survives(Property.TOKEN_ORDER, Fault.FAILOVER))
                .isTrue();
        assertThat(server.fencing(Fencing.NONE).tokenOrder().build().survives(Property.TOKEN_ORDER, Fault.FAILOVER))
                .isFalse();
    }

    @Test
    void requirementsReportUnmetGuarantees() {
        LockGuarantees weak = strong().fencing(Fencing.ORDERED)
                .without(Property.TOKEN_ORDER, Fault.FAILOVER, Fault.POWER_LOSS)
                .build();
        assertThat(Require.correctness().unmetBy(weak))
                .containsExactly(
                        "fencing is ORDERED, needed DURABLE", "token order does not survive [POWER_LOSS, FAILOVER]");
        assertThat(Require.correctness().unmetBy(strong().build())).isEmpty();
        assertThat(Require.fencing(Fencing.ORDERED).unmetBy(weak)).isEmpty();
        assertThat(Require.fencing(Fencing.DURABLE).unmetBy(weak)).hasSize(1);
        assertThat(Require.survives(Property.EXCLUSION, Fault.NODE_LOSS, Fault.CLOCK_JUMP)
                        .unmetBy(weak))
                .containsExactly("EXCLUSION does not survive [NODE_LOSS, CLOCK_JUMP]");
        assertThat(Require.reentrant().unmetBy(weak)).containsExactly("reentrancy is NONE");
        assertThat(Require.fifo().unmetBy(weak)).containsExactly("fairness is NONE");
        assertThat(Require.fifo()
                        .unmetBy(strong().fairness(Fairness.FIFO)
                                .scope(Scope.PROCESS)
                                .build()))
                .containsExactly("scope is PROCESS, needed SERVER or CLUSTER");
        assertThatThrownBy(() -> Require.survives(Property.EXCLUSION, Fault.EMPTY_RESTART))
                .isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> Require.survives(Property.EXCLUSION)).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void equalityComparesDimensions() {
        assertThat(strong().build()).isEqualTo(strong().build()).hasSameHashCodeAs(strong().build());
        assertThat(strong().build().toBuilder().fairness(Fairness.FIFO).build()).isNotEqualTo(strong().build());
    }
}
