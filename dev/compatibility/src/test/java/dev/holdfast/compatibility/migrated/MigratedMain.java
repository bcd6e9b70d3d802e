package dev.holdfast.compatibility.migrated;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.spring.CurrentLock;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.support.TransactionTemplate;

/** Runs on an application's class path, with Spring Boot's properties as arguments. Throws if a sample misbehaves. */
@EnableAutoConfiguration
@EnableTransactionManagement
@Import({LockHelper.class, MigratedMain.Payments.class, MigratedMain.FencedPayments.class})
public final class MigratedMain {
    private static final String KEY = "LOCK:account:7";

    static class Payments {
        @DistributedLock(key = KEY, leaseTime = "1m")
        public void decline(Runnable work) throws IOException {
            work.run();
            throw new IOException("declined");
        }

        @DistributedLock(key = "'LOCK:account:' + #p0", waitTime = "1m")
        public void pay(int account, Runnable work) {
            work.run();
        }
    }

    private interface Payment {
        void run() throws IOException;
    }

    @Lazy
    static class FencedPayments {
        @DistributedLock(key = "'LOCK:account:' + #p0", fenced = true)
        public void pay(int account, Runnable work) {
            work.run();
        }
    }

    private final LockClient locks;
    private final LockHelper helper;
    private final Payments payments;
    private final JdbcTemplate jdbc;
    private final TransactionTemplate transaction;

    MigratedMain(
            LockClient locks, LockHelper helper, Payments payments, DataSource source, JdbcTransactionManager manager) {
        this.locks = locks;
        this.helper = helper;
        this.payments = payments;
        this.jdbc = new JdbcTemplate(source);
        this.transaction = new TransactionTemplate(manager);
        jdbc.execute("CREATE TABLE account AS SELECT 100 AS balance");
    }

    @Bean
    static DataSource dataSource() {
        return new EmbeddedDatabaseBuilder()
                .generateUniqueName(true)
                .setType(EmbeddedDatabaseType.H2)
                .build();
    }

    @Bean
    static JdbcTransactionManager transactionManager(DataSource source) {
        return new JdbcTransactionManager(source);
    }

    public static void main(String... arguments) throws InterruptedException {
        try (var context = SpringApplication.run(MigratedMain.class, arguments)) {
            MigratedMain application = context.getBean(MigratedMain.class);
            application.checkAnnotation();
            application.checkHelper();
            application.checkLosses(context.getBean(FencedPayments.class));
        }
    }

    private void checkAnnotation() {
        Stream.generate(() -> CompletableFuture.runAsync(
                        () -> payments.pay(7, this::debit), task -> new Thread(task).start()))
                .limit(60)
                .toList()
                .forEach(CompletableFuture::join);
        check(balance() == 40, "concurrent payments keep every update");
        checkRollback(IOException.class, () -> payments.decline(this::debit));
        transaction.executeWithoutResult(caller -> {
            payments.pay(7, this::debit);
            caller.setRollbackOnly();
        });
        check(balance() == 39, "a payment commits without its caller");
    }

    private void checkHelper() throws InterruptedException {
        helper.unlock(KEY);
        check(helper.tryLock(KEY, 1), "the helper takes a free lock");
        payments.pay(7, () -> {
            helper.lock(KEY);
            helper.unlock(KEY);
        });
        check(helper.isLocked(KEY), "the outer hold outlasts the nested ones");
        payments.pay(7, this::debit);
        locks.revoke(
                KEY,
                locks.inspect(KEY).flatMap(LockStatus::holder).orElseThrow().id());
        helper.unlock(KEY);
        check(!helper.isLocked(KEY), "the lock is free");

        check(helper.debounce("sms", Duration.ofHours(1)), "the first call passes the debounce");
        check(!helper.debounce("sms", Duration.ofHours(1)), "the second call does not");
    }

    private void checkLosses(FencedPayments fenced) {
        checkRollback(
                LeaseLostException.class,
                () -> payments.pay(7, () -> {
                    debit();
                    CurrentLock.lease().reportLoss("a test");
                }));
        checkRollback(
                LeaseLostException.class,
                () -> fenced.pay(7, () -> {
                    debit();
                    CompletableFuture.runAsync(() -> jdbc.update("UPDATE holdfast_fence SET claim_id = 'successor'"))
                            .join();
                }));
        transaction.executeWithoutResult(caller -> fenced.pay(7, this::debit));
        check(balance() == 37, "a fenced payment commits");
    }

    private void checkRollback(Class<? extends Exception> expected, Payment payment) {
        int before = balance();
        try {
            payment.run();
            check(false, "the payment fails");
        } catch (Exception e) {
            if (!expected.isInstance(e)) {
                throw new AssertionError(e);
            }
        }
        check(balance() == before, "a failed payment returns the money");
    }

    private void debit() {
        jdbc.update("UPDATE account SET balance = ?", balance() - 1);
    }

    private int balance() {
        return Objects.requireNonNull(jdbc.queryForObject("SELECT balance FROM account", Integer.class));
    }

    private static void check(boolean condition, String expectation) {
        if (!condition) {
            throw new AssertionError("Expected that " + expectation);
        }
    }
}
