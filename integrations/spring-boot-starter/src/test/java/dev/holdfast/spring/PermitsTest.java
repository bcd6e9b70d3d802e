package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests the attribute permits on blocking methods. */
class PermitsTest {
    private final PausableClock clock = new PausableClock();
    private final LockClient client = clock.openClient();
    private final PlatformTransactionManager transactions =
            new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    private Service service;

    static class Service {
        @DistributedLock(name = "x", permits = 2, waitUpTo = "0")
        public <T> T run(Supplier<T> work) {
            return work.get();
        }

        @DistributedLock(name = "#names", permits = 2, skipIfBusy = true)
        public Optional<Lease> skipped(List<String> names) {
            return Optional.of(CurrentLock.lease(names.get(0)));
        }

        @DistributedLock(name = "x")
        public int plain() {
            return 1;
        }
    }

    @BeforeEach
    void start() {
        context.registerBean(LockClient.class, () -> client);
        context.registerBean(PlatformTransactionManager.class, () -> transactions);
        context.register(LockAnnotationConfiguration.class, Service.class);
        context.refresh();
        service = context.getBean(Service.class);
    }

    @AfterEach
    void stop() {
        context.close();
    }

    @Test
    void atMostThatManyCallsRun() throws Exception {
        Lease other = client.acquire(LockRequest.of("x"));
        assertThat(service.run(CurrentLock::lease).permit()).hasValue(1);
        CompletableFuture<Void> work = new CompletableFuture<>();
        CompletableFuture<Void> running = service.run(() -> work);
        assertThatThrownBy(() -> service.run(() -> 1)).isInstanceOf(LockTimeoutException.class);
        assertThat(service.skipped(List.of("x"))).isEmpty();
        work.complete(null);
        running.get();
        assertThat(service.skipped(List.of("x")).orElseThrow().name()).isEqualTo("x#permit-1");
        other.close();
    }

    @Test
    void nestedCallsShareThePermit() {
        Lease outer = service.run(() -> {
            Lease inner = service.run(() -> service.run(CurrentLock::lease));
            assertThat(inner).isSameAs(CurrentLock.lease());
            assertThat(inner.isHeld()).isTrue();
            return inner;
        });
        assertThat(outer.isHeld()).isFalse();
    }

    @Test
    void theCallersTransactionKeepsAndChecksThePermit() {
        assertThatThrownBy(() -> new TransactionTemplate(transactions).executeWithoutResult(status -> {
                    Lease first = service.run(CurrentLock::lease);
                    assertThat(service.<Lease>run(CurrentLock::lease)).isSameAs(first);
                    assertThat(first.isHeld()).isTrue();
                    clock.pause();
                }))
                .isInstanceOf(LeaseLostException.class);
    }

    @Test
    void aContradictoryCallNamesBothSettings() {
        assertThatThrownBy(() -> service.skipped(List.of("a", "b")))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll("permits = 2", "name has 2 values");
        assertThatThrownBy(() -> service.run(service::plain))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll("permits = 1", "permits = 2", "another name", "stop the old instances");
    }
}
