package dev.holdfast.spring;

import org.springframework.core.KotlinDetector;
import org.springframework.util.ClassUtils;

/** Tells which of the libraries that {@link DistributedLock} cooperates with are on the class path. */
final class OptionalLibraries {
    static final boolean TRANSACTIONS = isPresent("org.springframework.transaction.TransactionManager");
    static final boolean TRANSACTION_LISTENERS =
            isPresent("org.springframework.transaction.ConfigurableTransactionManager");
    static final boolean JDBC = TRANSACTIONS && isPresent("org.springframework.jdbc.datasource.ConnectionHolder");
    static final boolean JPA = TRANSACTIONS
            && isPresent("org.springframework.orm.jpa.EntityManagerHolder")
            && isPresent("jakarta.persistence.EntityManager");
    static final boolean HIBERNATE = JPA && isPresent("org.hibernate.Session");
    static final boolean COROUTINES =
            isPresent("kotlinx.coroutines.reactor.MonoKt") && KotlinDetector.isKotlinReflectPresent();

    private OptionalLibraries() {}

    private static boolean isPresent(String className) {
        return ClassUtils.isPresent(className, OptionalLibraries.class.getClassLoader());
    }
}
