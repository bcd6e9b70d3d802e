package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Rules;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Verifies that the checks and the rules of the specification cover each other. */
class RuleCoverageTest {
    @Test
    void everyRuleHasACheckAndEveryCheckARule() {
        Set<String> cited = new TreeSet<>();
        Catalog.checks().forEach(c -> cited.addAll(c.rules()));
        assertThat(Rules.texts().keySet()).containsAll(cited);
        Set<String> uncited = new TreeSet<>(Rules.texts().keySet());
        uncited.removeAll(cited);
        assertThat(uncited).as("rules without a check").isEmpty();
        assertThat(Catalog.checks())
                .allSatisfy(c -> assertThat(c.rules()).as(c.name()).isNotEmpty());
    }

    @Test
    void checksAreNamedAfterTheirRule() {
        assertThat(Catalog.checks()).hasSizeGreaterThan(100).allSatisfy(c -> {
            assertThat(c.name()).matches("[A-Z][0-9]+_[a-z][A-Za-z0-9]+");
            assertThat(c.rules()).contains(c.name().split("_", -1)[0]);
        });
        assertThat(Catalog.checks().stream().map(Check::name)).doesNotHaveDuplicates();
    }

    @Test
    void everyCheckHasItsOwnPlainTitle() {
        assertThat(Catalog.checks())
                .allSatisfy(c ->
                        assertThat(c.title()).as("the @Title of " + c.name()).matches("[A-Z][^_]* [^_]*[^._]"));
        assertThat(Catalog.checks().stream().map(Check::title)).doesNotHaveDuplicates();
    }

    @Test
    void everyConditionHasASafetyCheck() {
        assertThat(Catalog.safety().checks().stream().map(Check::condition)).contains(Condition.values());
    }

    @Test
    void theJarHasTheRulesOfTheRepository() throws IOException {
        String spec = Files.readString(Path.of("../lock-api/SPEC.md"));
        assertThat(Rules.texts()).hasSizeGreaterThan(80);
        Rules.texts().keySet().forEach(rule -> assertThat(spec).contains("| " + rule + " | "));
    }
}
