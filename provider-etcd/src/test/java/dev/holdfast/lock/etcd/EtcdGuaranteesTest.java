package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.etcd.EtcdGuarantees.DelayState;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class EtcdGuaranteesTest {
    private static Observed observed(int members, int configured, String... versions) {
        return cluster(members, configured, DelayState.ACTIVE, versions).observed();
    }

    private static EtcdGuarantees cluster(int members, int configured, DelayState delay, String... versions) {
        return new EtcdGuarantees(
                members,
                configured,
                Stream.of(versions).map(EtcdVersion::parse).sorted().toList(),
                delay,
                false);
    }

    @Test
    void memberKeepsItsVersionUntilItReportsAnother() {
        EtcdVersion old = EtcdVersion.parse("3.5.4");
        EtcdVersion current = EtcdVersion.parse("3.5.16");
        MemberVersions versions = new MemberVersions();
        assertThat(versions.put("a", old)).isTrue();
        assertThat(versions.put("b", current)).isTrue();
        assertThat(versions.put("b", current)).isFalse();
        assertThat(versions.retain(List.of("a", "b", "c")))
                .as("a is down, c never responded")
                .containsExactly(old, current);
        assertThat(versions.put("a", current)).isTrue();
        assertThat(versions.retain(List.of("a", "b"))).as("a was upgraded").containsExactly(current);
        assertThat(versions.remove("a")).isTrue();
        assertThat(versions.retain(List.of("a", "d")))
                .as("a refuses, b was replaced")
                .isEmpty();
    }

    @Test
    void firstReportOfAVersionThatAnotherMemberRunsIsNoChange() {
        MemberVersions versions = new MemberVersions();
        assertThat(versions.put("a", EtcdVersion.parse("3.5.16"))).isTrue();
        assertThat(versions.put("b", EtcdVersion.parse("3.5.16"))).isFalse();
        assertThat(versions.put("c", EtcdVersion.parse("3.5.4"))).isTrue();
    }

    @Test
    void exclusionUnderMemberFaultsNeedsTheLockDelay() {
        for (DelayState delay : List.of(DelayState.DISABLED, DelayState.DATABASE_FULL)) {
            Observed lowered = cluster(3, 3, delay, "3.5.16").observed();
            assertThat(lowered.effective().survives(Property.EXCLUSION, Fault.NODE_LOSS))
                    .isFalse();
            assertThat(lowered.effective().survives(Property.EXCLUSION, Fault.NODE_PARTITION))
                    .isFalse();
            assertThat(lowered.effective().survives(Property.TOKEN_ORDER, Fault.NODE_LOSS))
                    .isTrue();
            assertThat(lowered.reasons()).anyMatch(reason -> reason.contains("lock-delay"));
            assertThat(cluster(1, 1, delay, "3.5.16").observed()).isEqualTo(observed(1, 1, "3.5.16"));
        }
    }

    @Test
    void threeMembersProvideTheDeclaredGuarantees() {
        LockGuarantees three = observed(3, 3, "3.5.16", "3.6.1", "3.5.14").effective();
        assertThat(three)
                .isEqualTo(EtcdGuarantees.DECLARED.toBuilder()
                        .needs()
                        .toleratedNodeLosses("1 of 3")
                        .build());
        assertThat(three.safety()).isEqualTo(Safety.CORRECTNESS);
        assertThat(observed(5, 0, "3.5.16").effective().toleratedNodeLosses()).isEqualTo("2 of 5");
    }

    @Test
    void singleMemberToleratesNoLoss() {
        LockGuarantees one = observed(1, 1, "3.5.16").effective();
        assertThat(one.toleratedNodeLosses()).isEqualTo("0 of 1");
        assertThat(one.scope()).isEqualTo(Scope.SERVER);
        assertThat(one.impossible()).contains(Fault.NODE_LOSS, Fault.NODE_PARTITION);
        assertThat(one.safety()).isEqualTo(Safety.CORRECTNESS);
    }

    @Test
    void twoMembersOrUnlistedMembersLowerProgress() {
        for (Observed lowered : List.of(observed(2, 2, "3.5.16"), observed(3, 1, "3.5.16"), observed(5, 2, "3.5.16"))) {
            assertThat(lowered.effective().survives(Property.PROGRESS, Fault.NODE_LOSS))
                    .isFalse();
            assertThat(lowered.effective().survives(Property.EXCLUSION, Fault.NODE_LOSS))
                    .isTrue();
            assertThat(lowered.reasons()).hasSize(2);
        }
        assertThat(observed(3, 2, "3.5.16").effective().survives(Property.PROGRESS, Fault.NODE_LOSS))
                .isTrue();
    }

    @Test
    void oldVersionsLowerTheAffectedGuarantees() {
        LockGuarantees leaders = observed(3, 3, "3.5.16", "3.5.12").effective();
        assertThat(leaders.survives(Property.EXCLUSION, Fault.NODE_LOSS)).isFalse();
        assertThat(leaders.survives(Property.TOKEN_ORDER, Fault.NODE_LOSS)).isTrue();
        LockGuarantees revisions = observed(3, 3, "3.5.16", "3.5.13").effective();
        assertThat(revisions.survives(Property.EXCLUSION, Fault.SERVER_RESTART)).isTrue();
        assertThat(revisions.survives(Property.TOKEN_ORDER, Fault.SERVER_RESTART))
                .isFalse();
        assertThat(revisions.safety()).isEqualTo(Safety.EFFICIENCY);
        LockGuarantees disks = observed(3, 3, "3.5.4").effective();
        assertThat(disks.survives(Property.TOKEN_ORDER, Fault.POWER_LOSS)).isFalse();
        assertThat(disks.safety()).isEqualTo(Safety.EFFICIENCY);
        assertThat(disks.fencing()).isEqualTo(Fencing.ORDERED);
        assertThat(observed(3, 0).reasons()).anyMatch(r -> r.contains("unknown"));
        assertThat(observed(3, 0).effective().survives(Property.EXCLUSION, Fault.NODE_PARTITION))
                .isFalse();
        assertThat(catchThrowableOfType(
                        LockConfigurationException.class,
                        () -> cluster(3, 3, DelayState.ACTIVE, "3.4.23").requireSupportedVersion()))
                .hasMessageContaining("3.4.23");
    }

    @Test
    void comparesVersionsNumerically() {
        assertThat(EtcdVersion.parse("3.5.0-rc.1")).isEqualTo(new EtcdVersion(3, 5, 0));
        assertThat(EtcdVersion.parse("3.10.1")).isGreaterThan(EtcdVersion.parse("3.9.20"));
        assertThat(EtcdVersion.parse("odd")).isEqualTo(new EtcdVersion(0, 0, 0));
    }
}
