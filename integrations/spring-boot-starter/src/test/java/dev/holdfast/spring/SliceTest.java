package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.spring.shop.Shop;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.data.jpa.test.autoconfigure.DataJpaTest;
import org.springframework.context.annotation.Import;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.transaction.TestTransaction;

/** Tests what docs/testing.md states about slice tests. */
@Tag("full")
class SliceTest {
    static class Service {
        @DistributedLock(name = "x")
        public Lease lease() {
            return CurrentLock.lease();
        }
    }

    @Nested
    @DataJpaTest
    @DirtiesContext
    @ContextConfiguration(classes = Shop.class)
    @Import(Service.class)
    class WithoutTheStarter {
        @Test
        void theAnnotationHasNoEffect(@Autowired Service service) {
            assertThatThrownBy(service::lease).hasMessageContaining("No @DistributedLock method is running");
        }
    }

    @Nested
    @DataJpaTest(properties = "holdfast.uri=memory:")
    @DirtiesContext
    @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
    @ContextConfiguration(classes = Shop.class)
    @Import(Service.class)
    class WithTheStarter {
        @Test
        void theTestsTransactionKeepsTheLock(@Autowired Service service) {
            Lease lease = service.lease();
            assertThat(lease.isHeld()).isTrue();
            TestTransaction.end();
            assertThat(lease.isHeld()).isFalse();
        }
    }
}
