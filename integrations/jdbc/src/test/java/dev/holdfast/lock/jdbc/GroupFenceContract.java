package dev.holdfast.lock.jdbc;

import static dev.holdfast.lock.jdbc.Seller.sold;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.jdbc.internal.GroupFences;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.core.JdbcTemplate;

/** Tests one fence for several locks, on a database with the tables of {@link Seller#fillStock}. */
interface GroupFenceContract {
    DataSource database();

    /** Returns a query that finds a row while a claim waits for another transaction. */
    String waitingClaims();

    private List<String> keys() {
        return new JdbcTemplate(database()).queryForList("SELECT lock_key FROM holdfast_fence", String.class);
    }

    private Connection begin() throws SQLException {
        Connection connection = database().getConnection();
        connection.setAutoCommit(false);
        return connection;
    }

    private void awaitBlockedClaim() throws Exception {
        Wait.until(
                "the claim waits",
                () -> !new JdbcTemplate(database())
                        .queryForList(waitingClaims())
                        .isEmpty());
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    default void claimOfAnyOneLockRejectsTheGroup(int index) throws Exception {
        List<String> names = Cart.names(3);
        String name = names.get(index);
        try (Cart cart = new Cart(names);
                Cart rival = new Cart(List.of(name));
                TransactionFence fence = cart.claim(database());
                TransactionFence later = rival.claim(database())) {
            assertThatThrownBy(() -> fence.inTransaction(Seller::sell))
                    .hasMessageContainingAll(name, "another holder has claimed")
                    .isInstanceOfSatisfying(
                            LeaseLostException.class,
                            loss -> assertThat(loss.isRolledBack()).isTrue());
            assertThat(cart.leases)
                    .filteredOn(lease -> !lease.isHeld())
                    .extracting(Lease::name)
                    .containsExactly(name);

            fence.close();
            assertThat(keys()).containsExactly(Cart.key(name));
            later.inTransaction(Seller::sell);
        }
        assertThat(sold(database())).isOne();
    }

    @Test
    default void lossOfAnyOneLeaseRejectsTheGroup() throws Exception {
        try (Cart cart = new Cart(List.of("a", "b", "c"));
                TransactionFence fence = cart.claim(database())) {
            assertThatThrownBy(() -> fence.inTransaction(connection -> {
                        Seller.sell(connection);
                        cart.group.lease("b").reportLoss("a test");
                    }))
                    .isInstanceOf(LeaseLostException.class)
                    .hasMessageContaining("\"b\"");
        }
        assertThat(sold(database())).isZero();
        assertThat(keys()).isEmpty();
    }

    @Test
    default void groupRejectsAHolderWithAFenceForEachLock() throws Exception {
        try (Cart cart = new Cart(List.of("a", "b"));
                Cart rival = new Cart(List.of("b", "c"));
                TransactionFence a = TransactionFence.claim(cart.locks, cart.leases.get(0), database(), Cart.WAIT);
                TransactionFence b = TransactionFence.claim(cart.locks, cart.leases.get(1), database(), Cart.WAIT)) {
            TransactionFence.Work<RuntimeException> sale = connection -> {
                Seller.sell(connection);
                b.verify(connection);
            };
            a.inTransaction(sale);
            rival.claim(database()).close();
            assertThatThrownBy(() -> a.inTransaction(sale)).isInstanceOf(LeaseLostException.class);
        }
        assertThat(sold(database())).isOne();
    }

    @Test
    default void checkedGroupKeepsOutOnlyTheClaimsOfItsOwnLocks() throws Exception {
        List<String> names = Cart.names(21);
        try (Cart cart = new Cart(names.subList(1, 21));
                Cart unrelated = new Cart(List.of(names.get(0), "other"));
                Cart rival = new Cart(List.of(names.get(0), names.get(20)));
                TransactionFence fence = cart.claim(database());
                TransactionFence beside = unrelated.claim(database());
                Connection transaction = begin()) {
            fence.verify(transaction);
            assertThatThrownBy(() -> rival.claim(database(), Duration.ZERO)).isInstanceOf(LockTimeoutException.class);
            beside.inTransaction(Seller::sell);
            beside.close();
            assertThat(keys()).hasSize(20);
            transaction.commit();
        }
        assertThat(keys()).isEmpty();
    }

    /** If the claim took the rows in the order of its leases, it would lock the last row while it waits for the first. */
    @Test
    default void claimTakesTheRowsInTheOrderOfTheirKeys() throws Exception {
        List<String> names = Cart.names(2);
        try (Cart cart = new Cart(names);
                Cart reversed = new Cart(List.of(names.get(1), names.get(0)));
                Connection transaction = begin();
                Cart crashed = new Cart(names);
                Connection next = begin()) {
            // H2 shows a waiting claim only if the row exists.
            crashed.claim(database());
            cart.claimIn(transaction, names.get(0));
            var claim = Background.start(
                    () -> GroupFences.claimInTransaction(reversed.locks, reversed.leases, next, Cart.WAIT));
            awaitBlockedClaim();
            cart.claimIn(transaction, names.get(1));
            transaction.commit();
            claim.get().commit(next);
        }
        assertThat(keys()).isEmpty();
    }

    /** The starter closes a fence after the release, when the next holder may be claiming in any order. */
    @Test
    default void closingKeepsNoRowLockedWhileItWaitsForAnother() throws Exception {
        List<String> names = Cart.names(3);
        try (Cart cart = new Cart(names);
                Cart next = new Cart(names);
                Connection transaction = begin();
                LoggedWarnings warnings = new LoggedWarnings(TransactionFence.class)) {
            TransactionFence fence = cart.claim(database());
            next.claimIn(transaction, names.get(1));
            var closing = Background.start(() -> {
                fence.close();
                return null;
            });
            Wait.until("the first row is deleted", () -> !keys().contains(Cart.key(names.get(0))));
            next.claimIn(transaction, names.get(0));
            transaction.rollback();
            closing.get();
            assertThat(warnings.messages()).isEmpty();
        }
        assertThat(keys()).isEmpty();
    }

    @Test
    default void claimThatFailsInALaterStatementLeavesNoRow() throws Exception {
        List<String> names = Cart.names(FenceRows.ROWS_PER_STATEMENT + 2);
        String last = names.get(names.size() - 1);
        try (Cart cart = new Cart(names);
                Cart earlier = new Cart(List.of(last));
                Connection transaction = begin()) {
            TransactionFence fence = earlier.claimIn(transaction, last);
            assertThatThrownBy(() -> cart.claim(database(), Duration.ofSeconds(2)))
                    .isInstanceOf(LockTimeoutException.class);
            fence.commit(transaction);
        }
        assertThat(keys()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = 2 * FenceRows.ROWS_PER_STATEMENT + 1)
    default void largeGroupIsChecked(int size) throws Exception {
        List<String> names = Cart.names(size);
        String last = names.get(names.size() - 1);
        try (Cart cart = new Cart(names);
                Cart rival = new Cart(List.of(last));
                TransactionFence fence = cart.claim(database(), Duration.ofHours(1))) {
            assertThat(keys()).hasSameSizeAs(names);
            fence.inTransaction(Seller::sell);
            rival.claim(database()).close();
            assertThatThrownBy(() -> fence.inTransaction(Seller::sell)).hasMessageContaining(last);
        }
        assertThat(sold(database())).isOne();
        assertThat(keys()).isEmpty();
    }
}
