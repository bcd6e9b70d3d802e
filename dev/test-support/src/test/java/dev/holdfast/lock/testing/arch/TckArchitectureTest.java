package dev.holdfast.lock.testing.arch;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackages;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import dev.holdfast.lock.tck.LockProviderTck;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class TckArchitectureTest {
    @Test
    void rules() {
        HoldfastRules.application(LockProviderTck.class).check(40);
        HoldfastRules.checksAreFinalAndCiteARule().check(mainClasses());
    }

    /** The public packages are left out, because they and the internal ones necessarily refer to each other. */
    @Test
    void internalPackagesDependInOneDirection() {
        List<String> layers = List.of(
                "clock", "history", "catalog", "report", "fixture", "fault", "nemesis", "trial", "checks", "adapter",
                "runner");
        JavaClasses classes = mainClasses();
        classes()
                .that()
                .resideInAPackage("..tck.internal..")
                .should()
                .resideInAnyPackage(packages(layers))
                .check(classes);
        for (int i = 1; i < layers.size(); i++) {
            noClasses()
                    .that()
                    .resideInAnyPackage(packages(layers.subList(0, i)))
                    .should()
                    .dependOnClassesThat()
                    .resideInAnyPackage(packages(layers.subList(i, layers.size())))
                    .check(classes);
        }
    }

    /** These packages are usable without a TCK run, and the CLI runs the TCK without Testcontainers. */
    @Test
    void toolPackagesAndInternalsAreIndependent() {
        JavaClasses classes = mainClasses();
        noClasses()
                .that()
                .resideInAnyPackage("..tck.nodes", "..tck.process")
                .and()
                // The child process also runs adapters.
                .doNotHaveSimpleName("LockTaker")
                .should()
                .dependOnClassesThat(resideInAPackage("..tck.internal..")
                        .and(resideOutsideOfPackages("..internal.clock", "..internal.history")))
                .check(classes);
        noClasses()
                .that()
                .resideInAnyPackage("dev.holdfast.lock.tck", "..tck.internal..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("org.testcontainers..")
                .check(classes);
    }

    @Test
    void publicApiMentionsNoInternalType() {
        assertThat(ApiListing.of(LockProviderTck.class)).doesNotContain(".internal.");
    }

    private static String[] packages(List<String> layers) {
        return layers.stream()
                .map(layer -> "dev.holdfast.lock.tck.internal." + layer)
                .toArray(String[]::new);
    }

    private static JavaClasses mainClasses() {
        return new ClassFileImporter()
                .importUrl(LockProviderTck.class
                        .getProtectionDomain()
                        .getCodeSource()
                        .getLocation());
    }

    @Test
    void publicApi() {
        ApiListing.verify(LockProviderTck.class, Path.of("../../tck/api.txt"));
    }
}
