package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RequireTest {
    @AfterEach
    void clearSystemProperties() {
        System.clearProperty(LockProviders.REQUIRE_PROPERTY);
        System.clearProperty(LockProviders.URI_PROPERTY);
    }

    @Test
    void parseAcceptsTheOutputOfToString() {
        List<Require> all = List.of(
                Require.correctness(),
                Require.fencing(Fencing.DURABLE),
                Require.fifo(),
                Require.reentrant(),
                Require.survives(Property.TOKEN_ORDER, Fault.POWER_LOSS),
                Require.survives(Property.EXCLUSION, Fault.FAILOVER, Fault.NODE_LOSS));
        String text = String.join(",", all.stream().map(Require::toString).toList());
        assertThat(text)
                .isEqualTo("correctness,fencing:durable,fifo,reentrant,survives:token-order:power-loss,"
                        + "survives:exclusion:node-loss+failover");
        assertThat(Require.parse(text))
                .extracting(Require::toString)
                .containsExactlyElementsOf(all.stream().map(Require::toString).toList());
    }

    @Test
    void parseIgnoresCaseAndWhitespace() {
        assertThat(Require.parse(" Correctness , SURVIVES:Exclusion:Node-Loss "))
                .hasSize(2);
        assertThat(Require.parse("  ")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "correct",
                "correctness:yes",
                "fencing",
                "fencing:strong",
                "survives:exclusion",
                "survives:order:node-loss",
                "survives:exclusion:node-loss+",
                "survives:exclusion:empty-restart",
                "survives:exclusion:node-loss:failover",
                "fifo,,reentrant",
                "fifo;reentrant"
            })
    void parseRejectsInvalidEntries(String text) {
        assertThatThrownBy(() -> Require.parse(text)).isInstanceOf(LockConfigurationException.class);
    }

    @Test
    void parseListsEveryInvalidEntryWithTheValidValues() {
        LockConfigurationException e = catchThrowableOfType(
                LockConfigurationException.class,
                () -> Require.parse("correctness,safe,fencing:strong,survives:exclusion:fire"));
        assertThat(e.problems())
                .hasSize(3)
                .satisfiesExactly(
                        p -> assertThat(p)
                                .startsWith(
                                        "\"safe\": expected correctness, fencing:none|unique|ordered|durable, fifo,"),
                        p -> assertThat(p)
                                .isEqualTo("\"fencing:strong\": \"strong\" is not one of none|unique|ordered|durable"),
                        p -> assertThat(p)
                                .contains("\"fire\" is not one of client-crash|")
                                .doesNotContain("empty-restart"));
    }

    @Test
    void configuredRequirementsApplyToEveryClient() {
        System.setProperty(LockProviders.URI_PROPERTY, "memory:?fair=false");
        LockProviders.open().close();
        System.setProperty(LockProviders.REQUIRE_PROPERTY, "fifo,correctness");
        LockConfigurationException e =
                catchThrowableOfType(LockConfigurationException.class, () -> LockProviders.open());
        assertThat(e.problems())
                .contains(
                        "correctness: fencing is ORDERED, needed DURABLE",
                        "fifo: scope is PROCESS, needed SERVER or CLUSTER")
                .anyMatch(p -> p.startsWith("observed: "))
                .contains("no other provider on the class path meets the requirements");
        assertThatThrownBy(() -> LockProviders.open("memory:", Require.reentrant()))
                .hasMessageContaining("reentrant: ")
                .hasMessageContaining("correctness: ");
        assertThat(LockProviders.required()).extracting(Require::toString).containsExactly("fifo", "correctness");
    }

    @Test
    void invalidConfiguredRequirementPreventsOpening() {
        System.setProperty(LockProviders.REQUIRE_PROPERTY, "corectness");
        assertThatThrownBy(() -> LockProviders.open("memory:"))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining(LockProviders.REQUIRE_PROPERTY)
                .hasMessageContaining(LockProviders.REQUIRE_VARIABLE)
                .hasMessageContaining("\"corectness\"");
    }

    @Test
    void optionAddsToRequirementsFromCodeAndConfiguration() {
        LockOptions code =
                LockOptions.builder("memory").option("require", "fifo").build();
        for (LockOptions options : List.of(LockOptions.parse("memory:?require=fifo"), code)) {
            assertThatThrownBy(() -> LockClient.open(new MemoryLockProvider(), options, Require.reentrant()))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContainingAll("fifo: scope is PROCESS", "reentrant: scope is PROCESS");
        }
        System.setProperty(LockProviders.REQUIRE_PROPERTY, "correctness");
        assertThatThrownBy(() -> LockProviders.open("memory:?require=fifo", Require.reentrant()))
                .hasMessageContainingAll("correctness: ", "fifo: ", "reentrant: ");
    }

    @Test
    void invalidOptionEntriesAreReportedWithOtherProblems() {
        LockConfigurationException e = catchThrowableOfType(
                LockConfigurationException.class,
                () -> LockProviders.open("memory:?require=safe,fifo,survives:exclusion:fire&fair=perhaps"));
        assertThat(e.problems())
                .hasSize(2)
                .anyMatch(p ->
                        p.startsWith("option require is \"safe,fifo,survives:exclusion:fire\"; \"safe\": expected ")
                                && p.contains("\"fire\" is not one of client-crash|"));
    }
}
