package dev.holdfast.lock.testing.arch;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackages;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.lang.conditions.ArchPredicates.are;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.methods;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.AccessTarget;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaCodeUnit;
import com.tngtech.archunit.core.domain.JavaField;
import com.tngtech.archunit.core.domain.JavaMember;
import com.tngtech.archunit.core.domain.JavaMethod;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.domain.properties.HasOwner;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchCondition;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.lang.CompositeArchRule;
import com.tngtech.archunit.lang.ConditionEvents;
import com.tngtech.archunit.lang.SimpleConditionEvent;
import com.tngtech.archunit.library.GeneralCodingRules;
import dev.holdfast.lock.spi.support.PollingBackend;
import dev.holdfast.lock.tck.Rule;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.NullMarked;

/**
 * ArchUnit rules for the modules of Holdfast. One line in a test applies them:
 *
 * <pre>HoldfastRules.provider(RedisLockProvider.class, "redis.clients..").check(6);</pre>
 *
 * <p>The argument of {@code check} is the minimum number of classes, so that the rules cannot pass on an empty import.
 */
public final class HoldfastRules {
    private static final String API = "dev.holdfast.lock";
    private static final String[] JDK_AND_JSPECIFY = {"java..", "javax..", "org.jspecify.."};

    private final Class<?> anchor;
    private final List<ArchRule> rules = new ArrayList<>();

    private HoldfastRules(Class<?> anchor) {
        this.anchor = anchor;
    }

    /** Returns the rules for lock-api. */
    public static HoldfastRules lockApi(Class<?> anchor) {
        HoldfastRules rules = library(anchor);
        rules.rules.add(dependsOnlyOn("dev.holdfast.lock.."));
        rules.rules.add(publicTypesAreClosed());
        return rules;
    }

    /**
     * Returns the rules for a provider.
     *
     * @param anchor any class of the module
     * @param vendor the packages of its client library, such as {@code "redis.clients.."}
     */
    public static HoldfastRules provider(Class<?> anchor, String... vendor) {
        HoldfastRules rules = library(anchor);
        List<String> allowed = new ArrayList<>(List.of(API, API + ".spi..", anchor.getPackageName() + ".."));
        allowed.addAll(Arrays.asList(vendor));
        rules.rules.add(dependsOnlyOn(allowed.toArray(String[]::new)));
        rules.rules.add(publicTypesAreClosed());
        rules.rules.add(internalsAreUnreachable());
        rules.rules.add(noVendorTypeInAPublicSignature(Set.of(), vendor));
        return rules;
    }

    /**
     * Returns the rules for a module that is not a lock library, such as the CLI, a benchmark or the TCK.
     *
     * @param anchor any class of the module
     */
    public static HoldfastRules application(Class<?> anchor) {
        HoldfastRules rules = new HoldfastRules(anchor);
        rules.rules.add(noSleep());
        rules.rules.add(noLock());
        rules.rules.add(packagesAreNullMarked());
        rules.rules.add(internalsAreUnreachable());
        return rules;
    }

    /** Allows vendor types in the signatures of the given factory members, such as {@code "RedisLocks.open"}. */
    public HoldfastRules withVendorTypesIn(Set<String> members, String... vendor) {
        rules.removeIf(rule -> rule.getDescription().startsWith(VENDOR_RULE));
        rules.add(noVendorTypeInAPublicSignature(members, vendor));
        return this;
    }

    private static HoldfastRules library(Class<?> anchor) {
        HoldfastRules rules = new HoldfastRules(anchor);
        rules.rules.addAll(List.of(
                clocksOnlyInSystemTime(),
                noSleep(),
                nothingBlocksInsideSynchronized(),
                noStandardStreams(),
                noGenericExceptions(),
                noLock(),
                packagesAreNullMarked()));
        return rules;
    }

    /**
     * Checks all rules.
     *
     * @param minimumClasses the minimum number of classes in the module
     */
    public void check(int minimumClasses) {
        CodeSource source = anchor.getProtectionDomain().getCodeSource();
        JavaClasses classes = new ClassFileImporter()
                .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_PACKAGE_INFOS)
                .importUrl(source.getLocation());
        check(classes, minimumClasses);
    }

    /** Like {@link #check(int)}, for classes that are already imported. */
    public void check(JavaClasses classes, int minimumClasses) {
        if (classes.size() < minimumClasses) {
            throw new AssertionError("only " + classes.size() + " classes were found beside " + anchor.getName()
                    + ", expected at least " + minimumClasses + ": the rules would pass vacuously");
        }
        List<String> violations = new ArrayList<>();
        for (ArchRule rule : rules) {
            try {
                rule.allowEmptyShould(true).check(classes);
            } catch (AssertionError e) {
                violations.add(e.getMessage());
            }
        }
        if (!violations.isEmpty()) {
            throw new AssertionError(String.join("\n\n", violations));
        }
    }

    /** Allows dependencies only on the JDK, JSpecify and the given packages. */
    public static ArchRule dependsOnlyOn(String... packages) {
        Set<String> allowed = new LinkedHashSet<>(Arrays.asList(JDK_AND_JSPECIFY));
        allowed.addAll(Arrays.asList(packages));
        return classes()
                .should()
                .onlyDependOnClassesThat(are(resideInAnyPackage(allowed.toArray(String[]::new)))
                        .or(describe(
                                "are primitive", c -> c.getBaseComponentType().isPrimitive()))
                        .as("reside in " + allowed))
                .because("a lock library must not add dependencies to an application");
    }

    /** Forbids dependencies on lock-api's internal packages from other modules, except two for the TCK, CLI and Spring. */
    public static ArchRule internalsAreUnreachable() {
        String[] own = {API, API + ".spi..", API + ".memory", API + ".internal.."};
        ArchRule unexported = noClasses()
                .that()
                .resideOutsideOfPackages(own)
                .should()
                .dependOnClassesThat(resideInAPackage(API + ".internal..")
                        .and(resideOutsideOfPackages(API + ".internal.hooks", API + ".internal.memory")));
        ArchRule exported = noClasses()
                .that()
                .resideOutsideOfPackages(own)
                .and()
                .resideOutsideOfPackages(API + ".tck..", API + ".cli", "dev.holdfast.spring..")
                .should()
                .dependOnClassesThat(resideInAPackage(API + ".internal.."))
                .allowEmptyShould(true);
        return CompositeArchRule.of(unexported).and(exported).because("internal classes may change at any time");
    }

    /** Forbids public classes that are open to extension, except lock-api's base class and its internal packages. */
    public static ArchRule publicTypesAreClosed() {
        return classes()
                .that()
                .arePublic()
                .and()
                .resideOutsideOfPackage("dev.holdfast.lock.internal..")
                .should(satisfy(
                        "be final, sealed, a record, an enum, an interface or an exception",
                        c -> c.isInterface()
                                || c.isEnum()
                                || c.isRecord()
                                || c.getModifiers().contains(JavaModifier.FINAL)
                                || c.isAssignableTo(Throwable.class)
                                || c.isEquivalentTo(PollingBackend.class)
                                || c.reflect().isSealed()))
                .because("extensibility is a compatibility commitment and must be deliberate");
    }

    private static final String VENDOR_RULE = "no vendor type in a public signature";

    /** Forbids vendor types in public signatures, except in the given members. */
    public static ArchRule noVendorTypeInAPublicSignature(Set<String> except, String... vendor) {
        DescribedPredicate<JavaClass> isVendorType =
                vendor.length == 0 ? describe("nothing", c -> false) : resideInAnyPackage(vendor);
        return classes()
                .that()
                .arePublic()
                .should(new ArchCondition<JavaClass>("not show a type of " + List.of(vendor)) {
                    @Override
                    public void check(JavaClass type, ConditionEvents events) {
                        for (JavaMember member : type.getMembers()) {
                            boolean exposed = member.getModifiers().contains(JavaModifier.PUBLIC)
                                    || member.getModifiers().contains(JavaModifier.PROTECTED);
                            String name = type.getSimpleName() + "." + member.getName();
                            if (exposed
                                    && !except.contains(name)
                                    && signature(member).stream().anyMatch(isVendorType)) {
                                events.add(SimpleConditionEvent.violated(
                                        member, member.getFullName() + " shows a type of the vendor"));
                            }
                        }
                    }
                })
                .as(VENDOR_RULE + (except.isEmpty() ? "" : " except in " + except))
                .because("swapping the backend must not change the code that uses it");
    }

    private static Set<JavaClass> signature(JavaMember member) {
        Set<JavaClass> types = new LinkedHashSet<>();
        if (member instanceof JavaField field) {
            types.addAll(field.getType().getAllInvolvedRawTypes());
        } else if (member instanceof JavaCodeUnit unit) {
            types.addAll(unit.getReturnType().getAllInvolvedRawTypes());
            unit.getParameterTypes().forEach(t -> types.addAll(t.getAllInvolvedRawTypes()));
            types.addAll(unit.getExceptionTypes());
        }
        return types;
    }

    /** Forbids reading a clock outside {@code SystemTime}. */
    public static ArchRule clocksOnlyInSystemTime() {
        return noClasses()
                .that()
                .doNotHaveSimpleName("SystemTime")
                .should()
                .callMethodWhere(describe(
                        "a clock is read",
                        call -> isCall(call.getTarget(), "java.lang.System", "nanoTime|currentTimeMillis")
                                || (call.getTargetOwner().getPackageName().equals("java.time")
                                        && call.getTarget()
                                                .getName()
                                                .matches("now|systemUTC|systemDefaultZone|tick.*"))))
                .orShould()
                .callConstructorWhere(describe(
                        "a Date is created from the current time",
                        call -> call.getTargetOwner().getName().equals("java.util.Date")
                                && call.getTarget().getRawParameterTypes().isEmpty()))
                .because("all code must be able to run on virtual time, and none may depend on the wall clock");
    }

    private static boolean isCall(AccessTarget target, String owner, String names) {
        return HasOwner.Predicates.With.<JavaClass>owner(
                                describe(owner, c -> c.getName().equals(owner)))
                        .test(target)
                && nameMatching(names).test(target);
    }

    /** Forbids sleeping. */
    public static ArchRule noSleep() {
        return noClasses()
                .should()
                .callMethodWhere(describe(
                        "a thread sleeps",
                        call -> isCall(call.getTarget(), "java.lang.Thread", "sleep")
                                || isCall(call.getTarget(), "java.util.concurrent.TimeUnit", "sleep")))
                .because("a wait needs a condition and a timeout, and must use the time source");
    }

    /** Forbids calls inside {@code synchronized} that may block. Calls into other projects are assumed to block. */
    public static ArchRule nothingBlocksInsideSynchronized() {
        return classes()
                .should(new ArchCondition<JavaClass>("call nothing inside synchronized that may block") {
                    @Override
                    public void check(JavaClass type, ConditionEvents events) {
                        Monitors.blockingCalls(type)
                                .forEach(call -> events.add(SimpleConditionEvent.violated(type, call)));
                    }
                })
                .because("a virtual thread that blocks there pins its carrier; use java.util.concurrent.locks");
    }

    /** Forbids access to the standard streams. */
    public static ArchRule noStandardStreams() {
        return noClasses()
                .that()
                .doNotHaveFullyQualifiedName("dev.holdfast.lock.internal.Log")
                .should(GeneralCodingRules.ACCESS_STANDARD_STREAMS)
                .because("a library must log through System.Logger");
    }

    /** Forbids throwing generic exceptions. */
    public static ArchRule noGenericExceptions() {
        return GeneralCodingRules.NO_CLASSES_SHOULD_THROW_GENERIC_EXCEPTIONS.because(
                "callers branch on the kind of an exception");
    }

    /** Forbids implementations of {@link Lock}. */
    public static ArchRule noLock() {
        return noClasses()
                .that()
                .doNotHaveFullyQualifiedName(API + ".LockView")
                .should()
                .beAssignableTo(Lock.class)
                .because("a Lock cannot report that it was lost, and is bound to a thread");
    }

    /** Requires {@link NullMarked} on every package. */
    public static ArchRule packagesAreNullMarked() {
        return classes()
                .that(describe("are not anonymous", c -> !c.isAnonymousClass()))
                .should(satisfy(
                        "reside in a package with @NullMarked",
                        c -> c.reflect().getPackage().isAnnotationPresent(NullMarked.class)))
                .because("NullAway looks at marked packages only");
    }

    /** Requires each TCK check to cite a rule, and to be final or belong to an interface of final classes. */
    public static ArchRule checksAreFinalAndCiteARule() {
        return methods()
                .that(describe(
                        "are checks",
                        (JavaMethod m) -> m.isAnnotatedWith("org.junit.jupiter.api.Test")
                                && m.getOwner().getSimpleName().endsWith("Checks")))
                .should(new ArchCondition<JavaMethod>("be final") {
                    @Override
                    public void check(JavaMethod method, ConditionEvents events) {
                        JavaClass owner = method.getOwner();
                        boolean isFinal = owner.isInterface()
                                ? owner.getAllSubclasses().stream()
                                        .allMatch(c -> c.getModifiers().contains(JavaModifier.FINAL))
                                : method.getModifiers().contains(JavaModifier.FINAL);
                        events.add(
                                new SimpleConditionEvent(method, isFinal, method.getFullName() + " can be overridden"));
                    }
                })
                .andShould()
                .beAnnotatedWith(Rule.class)
                .because("each check verifies a rule, and subclasses must not replace it");
    }

    private static ArchCondition<JavaClass> satisfy(
            String description, java.util.function.Predicate<JavaClass> predicate) {
        return new ArchCondition<>(description) {
            @Override
            public void check(JavaClass type, ConditionEvents events) {
                events.add(new SimpleConditionEvent(
                        type, predicate.test(type), type.getName() + " does not: " + description));
            }
        };
    }
}
