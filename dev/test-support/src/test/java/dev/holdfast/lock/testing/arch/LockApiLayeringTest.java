package dev.holdfast.lock.testing.arch;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import dev.holdfast.lock.GuaranteeTable;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.util.Arrays;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Dependencies inside lock-api point one way: from the facade to the engine, and from there to the utilities. */
@Tag("slow")
class LockApiLayeringTest {
    private static final String INTERNAL = "dev.holdfast.lock.internal";
    private static final JavaClasses CLASSES = new ClassFileImporter()
            .importUrl(LockClient.class.getProtectionDomain().getCodeSource().getLocation());

    @Test
    void internalCodeNeverRefersToTheFacade() {
        noClasses()
                .that()
                .resideInAPackage(INTERNAL + "..")
                .and()
                .resideOutsideOfPackage(INTERNAL + ".memory")
                .should()
                .dependOnClassesThat()
                .belongToAnyOf(LockClient.class, LockProviders.class, LockRequest.class, GuaranteeTable.class)
                .orShould()
                .dependOnClassesThat()
                .resideInAnyPackage("dev.holdfast.lock.memory", INTERNAL + ".memory")
                .check(CLASSES);
    }

    @Test
    void onlyTheFacadeUsesTheEngine() {
        noClasses()
                .that()
                .resideOutsideOfPackages("dev.holdfast.lock", INTERNAL + ".engine..")
                .should()
                .dependOnClassesThat()
                .resideInAPackage(INTERNAL + ".engine..")
                .check(CLASSES);
    }

    @Test
    void eachLayerOfTheEngineUsesOnlyThoseBelowIt() {
        String[] layers = Stream.of(".pattern", "", ".acquire", ".upkeep", ".state", ".task", ".request")
                .map(layer -> INTERNAL + ".engine" + layer)
                .toArray(String[]::new);
        for (int i = 1; i < layers.length; i++) {
            noClasses()
                    .that()
                    .resideInAPackage(layers[i])
                    .should()
                    .dependOnClassesThat()
                    .resideInAnyPackage(Arrays.copyOf(layers, i))
                    .check(CLASSES);
        }
    }

    @Test
    void internalPackagesHaveNoCycles() {
        slices().matching("dev.holdfast.lock.(**)")
                .that(describe("are internal", slice -> slice.getNamePart(1).startsWith("internal")))
                .should()
                .beFreeOfCycles()
                .check(CLASSES);
    }

    @Test
    void noExportedSignatureMentionsAnInternalType() {
        assertThat(ApiListing.of(LockClient.class).lines())
                .anyMatch(line -> line.contains("LockClient"))
                .noneMatch(line -> line.contains(INTERNAL));
    }
}
