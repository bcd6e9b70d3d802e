package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests the annotation with real transactions on H2, and a rival client on the same memory backend. */
class DistributedLockTest {
    private final String uri = "memory://" + UUID.randomUUID();
    private final LockClient rival = LockProviders.open(uri);

    private Service service;
    private LockClient client;
    private JdbcTemplate jdbc;
    private TransactionTemplate transaction;

    static class Service {
        @DistributedLock(name = "'sku:' + #sku", lease = "${test.lease}")
        public <T> T locked(@Nullable String sku, Callable<T> body) throws Exception {
            return body.call();
        }

        @Transactional
        @DistributedLock(name = "'sku:' + #sku", waitUpTo = "1m", lease = "${test.lease}")
        public void transactional(String sku, Callable<?> body) throws Exception {
            body.call();
        }

        @DistributedLock(name = "'sku:' + #sku", waitUpTo = "0")
        public CompletableFuture<String> async(String sku, CompletableFuture<String> work) {
            return work;
        }

        @DistributedLock(name = "nightly-report", skipIfBusy = true, holdAtLeast = "1m")
        public Optional<String> job() {
            return Optional.of("ran");
        }

        @DistributedLock(name = {"'account:' + #from", "#others"})
        public List<Long> transfer(int from, List<String> others) {
            return List.of(
                    CurrentLock.lease("account:" + from).token(),
                    CurrentLock.lease(others.get(0)).token());
        }
    }

    private interface Scenario {
        void run() throws Exception;
    }

    private void inApplication(Scenario scenario) {
        new ApplicationContextRunner()
                .withConfiguration(AutoConfigurations.of(
                        HoldfastAutoConfiguration.class,
                        DataSourceAutoConfiguration.class,
                        DataSourceTransactionManagerAutoConfiguration.class,
                        TransactionAutoConfiguration.class))
                .withPropertyValues("holdfast.uri=" + uri, "holdfast.options.close-timeout=1m", "test.lease=3s")
                .withBean(Service.class)
                .run(context -> {
                    client = context.getBean(LockClient.class);
                    service = context.getBean(Service.class);
                    transaction = context.getBean(TransactionTemplate.class);
                    jdbc = new JdbcTemplate(context.getBean(DataSource.class));
                    jdbc.execute("CREATE TABLE counter AS SELECT 0 AS n");
                    scenario.run();
                });
    }

    @AfterEach
    void closeRival() {
        rival.close();
    }

    private boolean isLocked(String name) throws InterruptedException {
        return rival.inspect(name).orElseThrow().holder().isPresent();
    }

    private int counter() {
        return Objects.requireNonNull(jdbc.queryForObject("SELECT n FROM counter", Integer.class));
    }

    private int increment() {
        return jdbc.update("UPDATE counter SET n = ?", counter() + 1);
    }

    private int incrementAndLoseTheLease() throws Exception {
        Lease lease = CurrentLock.lease();
        rival.revoke(lease.name(), lease.id());
        Wait.until("the lease is lost", () -> !lease.isHeld());
        return increment();
    }

    private <T> T inTransaction(Callable<T> body) {
        return transaction.execute(status -> {
            try {
                return body.call();
            } catch (RuntimeException e) {
                throw e;
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        });
    }

    /** Runs the body under the lock, with the transaction on, inside or around the annotated method. */
    private Object run(String placement, Callable<?> body) throws Exception {
        switch (placement) {
            case "on" -> service.transactional("1", body);
            case "inside" -> service.locked("1", () -> inTransaction(body));
            default -> inTransaction(() -> service.locked("1", body));
        }
        return placement;
    }

    @ParameterizedTest
    @ValueSource(strings = {"on", "inside", "around"})
    void keepsEveryUpdateWhereverTheTransactionBegins(String placement) {
        inApplication(() -> {
            ExecutorService threads = Executors.newFixedThreadPool(8);
            for (Future<Object> call : threads.invokeAll(
                    Collections.<Callable<Object>>nCopies(160, () -> run(placement, this::increment)))) {
                call.get();
            }
            threads.shutdown();
            assertThat(counter()).isEqualTo(160);
            assertThat(isLocked("sku:1")).isFalse();
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"on", "inside", "around"})
    void aLostLeaseRollsTheTransactionBack(String placement) {
        inApplication(() -> {
            assertThatThrownBy(() -> run(placement, this::incrementAndLoseTheLease))
                    .isInstanceOf(LeaseLostException.class);
            assertThat(counter()).isZero();
        });
    }

    @Test
    void theCallersTransactionKeepsTheLockAndCanReenterIt() {
        inApplication(() -> {
            assertThatThrownBy(() -> inTransaction(() -> {
                        Lease first = service.locked("1", CurrentLock::lease);
                        assertThat(service.locked("1", CurrentLock::lease).token())
                                .isEqualTo(first.token());
                        assertThat(isLocked("sku:1")).isTrue();
                        increment();
                        rival.revoke("sku:1", first.id());
                        Wait.until("the lease is lost", () -> !first.isHeld());
                        return true;
                    }))
                    .isInstanceOf(LeaseLostException.class);
            assertThat(counter()).isZero();
        });
    }

    @Test
    void nestedCallsReenterAndAFailureReleases() {
        inApplication(() -> {
            assertThatThrownBy(() -> service.locked("1", () -> {
                        assertThat(service.locked("1", CurrentLock::lease).id())
                                .isEqualTo(CurrentLock.lease().id());
                        assertThat(isLocked("sku:1")).isTrue();
                        throw new IOException("from the body");
                    }))
                    .isInstanceOf(IOException.class);
            assertThat(isLocked("sku:1")).isFalse();
            assertThatThrownBy(CurrentLock::lease).isInstanceOf(IllegalStateException.class);
        });
    }

    @Test
    void argumentsAreTextAndNeverNull() {
        inApplication(() -> {
            for (String sku : List.of("T(System).exit(1)", "#{1+1}", "${test.lease}", "null")) {
                assertThat(service.locked(sku, CurrentLock::lease).name()).isEqualTo("sku:" + sku);
            }
            assertThatThrownBy(() -> service.locked(null, () -> 1))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("null part");
        });
    }

    @Test
    void aFutureKeepsTheLockEvenFromItsOwnThreadAndAfterACancel() {
        inApplication(() -> {
            CompletableFuture<String> work = new CompletableFuture<>();
            service.async("1", work).cancel(true);
            assertThatThrownBy(() -> service.async("1", work).join()).isInstanceOf(LockTimeoutException.class);
            work.complete("done");
            assertThat(service.async("1", work)).isCompletedWithValue("done");
            assertThat(isLocked("sku:1")).isFalse();
        });
    }

    @Test
    void closingTheClientWaitsForARunningMethod() {
        inApplication(() -> {
            Thread closing = new Thread(client::close);
            service.locked("1", () -> {
                closing.start();
                Wait.until(
                        "the client waits or is closed",
                        () -> closing.getState() == Thread.State.TIMED_WAITING || !closing.isAlive());
                assertThat(CurrentLock.lease().isHeld()).isTrue();
                return assertThat(isLocked("sku:1")).isTrue();
            });
            closing.join();
            assertThat(isLocked("sku:1")).isFalse();
        });
    }

    @Test
    void aJobIsSkippedDuringItsMinimumHold() {
        inApplication(() -> {
            assertThat(service.job()).contains("ran");
            assertThat(service.job()).isEmpty();
        });
    }

    @Test
    void locksSeveralNamesWithATokenEach() {
        inApplication(() -> {
            assertThat(service.transfer(2, List.of("account:1", "account:2")))
                    .isSortedAccordingTo(Collections.reverseOrder())
                    .doesNotHaveDuplicates();
            assertThat(isLocked("account:1") || isLocked("account:2")).isFalse();
        });
    }
}
