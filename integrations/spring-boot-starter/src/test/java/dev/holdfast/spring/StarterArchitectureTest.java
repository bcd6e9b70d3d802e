package dev.holdfast.spring;

import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.importer.ClassFileImporter;
import org.junit.jupiter.api.Test;

class StarterArchitectureTest {
    @Test
    void packagesHaveNoCycles() {
        var classes =
                DistributedLock.class.getProtectionDomain().getCodeSource().getLocation();
        slices().matching("dev.holdfast.(**)")
                .should()
                .beFreeOfCycles()
                .check(new ClassFileImporter().importUrl(classes));
    }
}
