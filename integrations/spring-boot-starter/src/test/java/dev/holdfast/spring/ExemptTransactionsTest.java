package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.integration.HoldfastLockRegistry;
import java.util.UUID;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.integration.transaction.PseudoTransactionManager;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** Some transactions keep no lock from the client, because they commit none of the application's data. */
@SpringJUnitConfig
@TestPropertySource(properties = "holdfast.uri=memory://exempt-transactions")
class ExemptTransactionsTest {
    private static final LockRequest X = LockRequest.of("x");

    @Autowired
    private LockClient locks;

    @Autowired
    private DataSourceTransactionManager database;

    @Autowired
    private PseudoTransactionManager pseudo;

    @Configuration
    @Import(HoldfastAutoConfiguration.class)
    static class Application {
        @Bean
        DataSourceTransactionManager database() {
            return new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
        }

        @Bean
        PseudoTransactionManager pseudo() {
            return new PseudoTransactionManager();
        }
    }

    private boolean isKept(Lock lock) {
        assertThat(lock.tryLock()).isTrue();
        lock.unlock();
        try {
            return !locks.heldLocks().orElseThrow().isEmpty();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private boolean isKeptIn(PlatformTransactionManager manager, Lock lock) {
        TransactionTemplate template = new TransactionTemplate(manager);
        template.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
        return Boolean.TRUE.equals(template.execute(status -> isKept(lock)));
    }

    @Test
    @Transactional("database")
    void aTestsTransactionKeepsNothingButTheApplicationsOwnDoes() {
        assertThat(isKept(locks.asLock(X))).isFalse();
        assertThat(isKeptIn(database, locks.asLock(X))).isTrue();
    }

    @Test
    void aManagerWithoutAResourceKeepsNothing() {
        assertThat(isKeptIn(pseudo, locks.asLock(X))).isFalse();
    }

    @Test
    void aRegistryCanExemptAllOfItsKeys() {
        UUID key = UUID.randomUUID();
        assertThat(isKeptIn(database, new HoldfastLockRegistry(locks).obtain(key)))
                .isTrue();
        assertThat(isKeptIn(database, new HoldfastLockRegistry(locks, LockRequest::ignoreTransactions).obtain(key)))
                .isFalse();
    }
}
