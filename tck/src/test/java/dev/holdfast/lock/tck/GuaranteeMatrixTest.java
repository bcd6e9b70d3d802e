package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectNestedMethod;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.kill.GuaranteeOverride;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.testkit.engine.EngineTestKit;
import org.junit.platform.testkit.engine.EventType;

/** Verifies the evidence that the report gives for each kind of matrix cell, and which kinds fail the check. */
class GuaranteeMatrixTest {
    private static @Nullable Harness current;

    static class Subject extends LockProviderTck {
        @Override
        protected Harness harness() {
            return Objects.requireNonNull(current);
        }
    }

    @TempDir
    Path reports = Path.of("");

    /** The JSON line of a cell, and the outcome of its check. */
    private record Result(String cell, String outcome) {}

    private Result run(Harness harness, Property property, Fault fault, boolean strict) throws Exception {
        current = harness;
        Class<?> family = Class.forName(LockProviderTck.class.getName() + "$Guarantees");
        Method method = List.of(family.getMethods()).stream()
                .filter(m -> m.getName().endsWith("der" + camel(fault))
                        || m.getName().endsWith("ter" + camel(fault)))
                .findFirst()
                .orElseThrow();
        String outcome = EngineTestKit.engine("junit-jupiter")
                .selectors(selectNestedMethod(List.of(Subject.class), family, method))
                .configurationParameter("holdfast.report.dir", reports.toString())
                .configurationParameter("holdfast.tck.strict", String.valueOf(strict))
                .execute()
                .testEvents()
                .filter(e -> e.getType() == EventType.FINISHED)
                .map(e -> e.getRequiredPayload(TestExecutionResult.class))
                .map(r -> r.getStatus() + " "
                        + r.getThrowable().map(Throwable::getMessage).orElse(""))
                .findFirst()
                .orElse("");
        String start = "{\"property\": \"" + property + "\", \"fault\": \""
                + fault.name().toLowerCase(Locale.ROOT) + "\"";
        return new Result(
                Files.readString(reports.resolve(Subject.class.getName() + ".json"))
                        .lines()
                        .filter(line -> line.contains(start))
                        .findFirst()
                        .orElse(""),
                outcome);
    }

    private static String camel(Fault fault) {
        StringBuilder name = new StringBuilder();
        for (String word : fault.name().split("_", -1)) {
            name.append(word.charAt(0)).append(word.substring(1).toLowerCase(Locale.ROOT));
        }
        return name.toString();
    }

    @Test
    void claimedAndPreservedIsTested() throws Exception {
        Result result = run(new MemoryHarness(true), Property.EXCLUSION, Fault.SERVER_RESTART, true);
        assertThat(result.outcome()).startsWith("SUCCESSFUL");
        assertThat(result.cell())
                .contains("\"claimed\": true, \"evidence\": \"tested\"")
                .contains("the memory server is killed and restarted")
                .contains("\"underDeclared\": false");
    }

    /** Returns a harness that cannot inject a power loss. */
    private static Harness withoutPowerLoss(@Nullable Boolean syncs) {
        return new MemoryHarness(true) {
            @Override
            public List<Injection> injections(Fault fault) throws Exception {
                return fault == Fault.POWER_LOSS ? List.of() : super.injections(fault);
            }

            @Override
            public boolean isSeenToSync(Callable<?> write) throws Exception {
                assertThat(write.call()).isNotNull();
                return syncs == null ? super.isSeenToSync(write) : syncs;
            }

            @Override
            public Optional<String> argument(Fault fault) {
                return Optional.of("it has no disk");
            }
        };
    }

    @Test
    void claimedAndSeenToSyncIsObserved() throws Exception {
        Result result = run(withoutPowerLoss(true), Property.EXCLUSION, Fault.POWER_LOSS, true);
        assertThat(result.outcome()).contains("NO_HOOK");
        assertThat(result.cell()).contains("\"claimed\": true, \"evidence\": \"observed\"");
    }

    @Test
    void claimedAndNotInjectedIsArgued() throws Exception {
        for (Boolean syncs : new Boolean[] {false, null}) {
            Result result = run(withoutPowerLoss(syncs), Property.TOKEN_ORDER, Fault.POWER_LOSS, false);
            assertThat(result.outcome()).startsWith("ABORTED").contains("NO_HOOK");
            assertThat(result.cell())
                    .contains("\"claimed\": true, \"evidence\": \"argued\"")
                    .contains("it has no disk");
        }
    }

    @Test
    void arguedClaimFailsAStrictRun() throws Exception {
        Result result = run(withoutPowerLoss(null), Property.EXCLUSION, Fault.POWER_LOSS, true);
        assertThat(result.outcome())
                .startsWith("FAILED")
                .contains("is claimed and only argued")
                .contains("it has no disk");
        assertThat(result.cell()).contains("\"evidence\": \"argued\"");
    }

    @Test
    void claimedAndBrokenIsRefuted() throws Exception {
        Harness forgets = new MemoryHarness(true, false, new GuaranteeOverride() {
            @Override
            protected LockGuarantees change(LockGuarantees g) {
                return g.toBuilder().exclusion(Fault.SERVER_RESTART).build();
            }
        }::around);
        Result result = run(forgets, Property.EXCLUSION, Fault.SERVER_RESTART, false);
        assertThat(result.outcome()).startsWith("FAILED").contains("EXCLUSION under SERVER_RESTART is claimed, and ");
        assertThat(result.cell())
                .contains("\"claimed\": true, \"evidence\": \"refuted\"")
                .contains("was granted");
    }

    @Test
    void notClaimedIsWitnessedWithItsCounterExample() throws Exception {
        Result result = run(
                new MemoryHarness(true, false, (provider, server) -> provider),
                Property.EXCLUSION,
                Fault.SERVER_RESTART,
                true);
        assertThat(result.outcome()).startsWith("SUCCESSFUL");
        assertThat(result.cell())
                .contains("\"claimed\": false, \"evidence\": \"witnessed\"")
                .contains("two holders: A had at least")
                .contains("\"underDeclared\": false");
    }

    @Test
    void notClaimedButPreservedIsUnderDeclared() throws Exception {
        Harness modest = new MemoryHarness(true, true, new GuaranteeOverride() {
            @Override
            protected LockGuarantees change(LockGuarantees g) {
                return g.toBuilder()
                        .without(Property.EXCLUSION, Fault.SERVER_RESTART)
                        .build();
            }
        }::around);
        Result result = run(modest, Property.EXCLUSION, Fault.SERVER_RESTART, true);
        assertThat(result.outcome()).startsWith("SUCCESSFUL");
        assertThat(result.cell())
                .contains("\"claimed\": false, \"evidence\": \"witnessed\"")
                .contains("\"counterExample\": \"\", \"underDeclared\": true");
    }

    @Test
    void impossibleFaultIsNotApplicableAndUninjectableFaultIsNotTried() throws Exception {
        Result result = run(new MemoryHarness(true), Property.EXCLUSION, Fault.FAILOVER, true);
        assertThat(result.outcome()).contains("NOT_APPLICABLE");
        assertThat(result.cell()).contains("\"claimed\": false, \"evidence\": \"not-applicable\"");
        assertThat(run(new MemoryHarness(true), Property.EXCLUSION, Fault.BACKUP_RESTORE, true)
                        .cell())
                .contains("\"claimed\": false, \"evidence\": \"not-tried\"");
    }
}
