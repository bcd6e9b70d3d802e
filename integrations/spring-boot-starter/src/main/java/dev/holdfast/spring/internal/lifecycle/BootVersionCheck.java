package dev.holdfast.spring.internal.lifecycle;

import static dev.holdfast.spring.internal.StarterLog.LOG;

import dev.holdfast.spring.internal.OptionalLibraries;
import dev.holdfast.spring.internal.method.LockedMethods;
import org.springframework.boot.SpringBootVersion;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.ClassUtils;

/** Reports a Spring Boot that is too old for the starter. Every version finds this class in {@code spring.factories}. */
final class BootVersionCheck implements ApplicationContextInitializer<ConfigurableApplicationContext> {

    @Override
    public void initialize(ConfigurableApplicationContext context) {
        String boot = "Spring Boot " + SpringBootVersion.getVersion();
        if (!ClassUtils.isPresent(
                "org.springframework.boot.autoconfigure.AutoConfiguration", context.getClassLoader())) {
            context.addBeanFactoryPostProcessor(beans -> {
                // An application that imports the configuration itself has working locks.
                if (beans.getBeanNamesForType(LockedMethods.class, false, false).length == 0) {
                    throw new IllegalStateException(
                            boot + " does not load the Holdfast starter, so @DistributedLock would"
                                    + " lock nothing. Upgrade to Spring Boot 3.2 or newer, or remove the starter and open a"
                                    + " LockClient yourself");
                }
            });
        }
        if (OptionalLibraries.TRANSACTIONS && !OptionalLibraries.TRANSACTION_LISTENERS) {
            LOG.log(
                    System.Logger.Level.WARNING,
                    "On " + boot + ", unlike on 3.2 or newer, the transaction of a @DistributedLock method"
                            + " commits even after a lost lease. End each such transaction with"
                            + " CurrentLock.lease().ensureHeld()");
        }
    }
}
