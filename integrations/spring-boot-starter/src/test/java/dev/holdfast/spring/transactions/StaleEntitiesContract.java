package dev.holdfast.spring.transactions;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.spring.DistributedLock;
import dev.holdfast.spring.transactions.Entities.Bundle;
import dev.holdfast.spring.transactions.Entities.Card;
import dev.holdfast.spring.transactions.Entities.Code;
import dev.holdfast.spring.transactions.Entities.Customer;
import dev.holdfast.spring.transactions.Entities.Item;
import dev.holdfast.spring.transactions.Entities.Notice;
import dev.holdfast.spring.transactions.Entities.Paper;
import dev.holdfast.spring.transactions.Entities.Parcel;
import dev.holdfast.spring.transactions.Entities.Payment;
import dev.holdfast.spring.transactions.Entities.Regular;
import dev.holdfast.spring.transactions.Entities.Sale;
import dev.holdfast.spring.transactions.Entities.Seat;
import dev.holdfast.spring.transactions.Entities.Serial;
import dev.holdfast.spring.transactions.Entities.Ticket;
import dev.holdfast.spring.transactions.Entities.Voucher;
import jakarta.persistence.OptimisticLockException;
import java.lang.ref.WeakReference;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.stream.Stream;
import org.hibernate.Session;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.data.domain.PageRequest;
import org.springframework.orm.ObjectOptimisticLockingFailureException;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** An entity from before the lock is refused if its row has changed, and is otherwise left alone. */
abstract class StaleEntitiesContract extends EntityFixture {
    private void sell() {
        item().stock--;
    }

    /** Loads the item in a request, lets the rival sell, and continues the request with the work. */
    private void withStaleItem(Work work) throws Exception {
        request(() -> {
            item();
            rivalSells();
            work.run();
        });
    }

    // Faults

    Stream<Named<Around>> locks() {
        return Stream.of(
                Named.of("the annotation", this::locked),
                Named.of("a fence", app.calls::fenced),
                Named.of("a new transaction", app.calls::lockedSeparately),
                Named.of("the annotation in a transaction", work -> caller(() -> locked(work))),
                Named.of("the client around a transaction", work -> app.run(() -> app.calls.write(work))),
                Named.of("the client in a transaction", work -> caller(() -> app.run(work))));
    }

    @ParameterizedTest
    @MethodSource("locks")
    void refusesAStaleEntityFromOpenInView(Around lock) throws Exception {
        assertRefused(Item.class, "stock", () -> withStaleItem(() -> lock.run(this::sell)));
        assertThat(rival.stock()).isEqualTo(9);
    }

    Stream<Named<Work>> earlierLoads() {
        return Stream.of(
                Named.of("a repository's transaction", () -> items.findById(1L)),
                Named.of("an earlier locked call", () -> locked(() -> item().note = "seen")),
                Named.of("two earlier locked calls", () -> {
                    locked(this::item);
                    locked(this::item);
                }),
                Named.of("a proxy", () -> jpa.getReference(Item.class, 1L).getStock()));
    }

    @ParameterizedTest
    @MethodSource("earlierLoads")
    void refusesAStaleFindHoweverTheEntityWasLoaded(Work load) throws Exception {
        assertRefused(
                Item.class,
                "stock",
                () -> request(() -> {
                    load.run();
                    rivalSells();
                    locked(() -> insertSale("of " + item().getStock()));
                }));
        assertThat(count("sale")).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void refusesAnUpdateOfAStaleArgument(boolean changedBeforeTheLock) throws Exception {
        assertRefused(
                Item.class,
                "stock",
                () -> caller(() -> {
                    Item item = item();
                    if (changedBeforeTheLock) {
                        item.note = "wanted";
                    }
                    rivalSells();
                    locked(() -> item.stock--);
                }));
        assertThat(rival.stock()).isEqualTo(9);
    }

    @Test
    void refusesAStaleArgumentAtTheDefaultIsolationLevel() {
        assertThatThrownBy(() -> app.calls.write(() -> {
                    Item item = item();
                    rivalSells();
                    locked(() -> item.stock--);
                }))
                .isInstanceOf(
                        database.isMySql()
                                ? IllegalStateException.class
                                : ObjectOptimisticLockingFailureException.class);
        assertThat(rival.stock()).isEqualTo(9);
    }

    @Test
    void refusesAnEntityThatWasLoadedUnderAnOuterLock() throws Exception {
        assertRefused(
                Item.class,
                "stock",
                () -> request(() -> {
                    seat();
                    caller(() -> app.calls.locked(List.of("outer"), () -> {
                        item();
                        rivalSells();
                        locked(this::sell);
                    }));
                }));
    }

    @Test
    void refusesAnUpdateOrDeleteOfAQueriedEntity() throws Exception {
        String query = "FROM item";
        Work update = () -> jpa.createQuery(query, Item.class).getSingleResult().stock--;
        Work delete = () -> jpa.remove(jpa.createQuery(query, Item.class).getSingleResult());
        assertRefused(Item.class, "stock", () -> withStaleItem(() -> locked(update)));
        assertRefused(Item.class, "stock", () -> withStaleItem(() -> locked(delete)));
        assertThat(rival.stock()).isEqualTo(8);
    }

    Stream<Named<IntSupplier>> repositoryQueries() {
        return Stream.of(
                Named.of("findById", () -> items.findById(1L).orElseThrow().stock),
                Named.of("an entity", () -> items.findByIdLessThan(2).stock),
                Named.of("a list", () -> items.findAll().get(0).stock),
                Named.of(
                        "a page",
                        () -> items.findByIdLessThan(2, PageRequest.of(0, 5))
                                .toList()
                                .get(0)
                                .stock),
                Named.of("a row lock", () -> items.findLockedById(1).orElseThrow().stock),
                Named.of("a native query", () -> items.findNatively().get(0).stock),
                Named.of("rows", () -> ((Item) items.findRows().get(0)[0]).stock),
                Named.of("a projection", () -> items.findStock().getStock()),
                Named.of("a stream", () -> {
                    try (Stream<Item> all = items.streamByIdLessThan(2)) {
                        return all.mapToInt(Item::getStock).sum();
                    }
                }));
    }

    @ParameterizedTest
    @MethodSource("repositoryQueries")
    void refusesADecisionOnAStaleResultOfARepository(IntSupplier stock) throws Exception {
        Work decide = () -> insertSale("of " + stock.getAsInt());
        assertRefused(Item.class, "stock", () -> withStaleItem(() -> locked(decide)));
        assertThat(count("sale")).isZero();

        request(() -> {
            item();
            locked(decide);
        });
        assertThat(count("sale WHERE note = 'of 9'")).isOne();
    }

    @Test
    void refusesADecisionOnAStaleEntityThatAFoundOneRefersTo() throws Exception {
        saveCustomer();
        Work decide = () -> insertSale("of " + customer().favourite.getStock());
        assertRefused(Item.class, "stock", () -> withStaleItem(() -> locked(decide)));
        assertThat(count("sale")).isZero();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {"stock | UPDATE seat SET stock = 0, version = 1", "its existence | DELETE FROM seat"})
    void refusesADecisionOnAVersionedOrDeletedEntity(String change, String sql) throws Exception {
        assertRefused(
                Seat.class,
                change,
                () -> request(() -> {
                    seat();
                    rivalRuns(sql);
                    locked(() -> insertSale("of " + seat().stock));
                }));
        assertThat(count("sale")).isZero();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {"stock | UPDATE seat SET stock = 0", "its existence | DELETE FROM seat"})
    void refusesAnUpdateOfAVersionedEntityAfterPlainSql(String change, String sql) throws Exception {
        assertRefused(
                Seat.class,
                change,
                () -> caller(() -> {
                    Seat seat = seat();
                    rivalRuns(sql);
                    locked(() -> seat.stock--);
                }));
    }

    @ParameterizedTest
    @ValueSource(strings = {"INSERT INTO sale (item_id) VALUES (1)", "UPDATE sale SET id = -id", "DELETE FROM sale"})
    void refusesADecisionOnAStaleCollection(String sql) throws Exception {
        insertSale("first");
        assertRefused(
                Item.class,
                "sales",
                () -> request(() -> {
                    assertThat(item().sales).hasSize(1);
                    rivalRuns(sql);
                    locked(() -> insertSale("after " + item().sales.size()));
                }));
        assertThat(count("sale WHERE note = 'after 1'")).isZero();
    }

    @Test
    void refusesADecisionOnAStaleChildOfAFoundEntity() throws Exception {
        insertSale("open");
        assertRefused(
                Sale.class,
                "note",
                () -> request(() -> {
                    assertThat(item().sales).hasSize(1);
                    rivalRuns("UPDATE sale SET note = 'cancelled'");
                    locked(() -> insertSale("after " + item().sales.get(0).note));
                }));
        assertThat(count("sale")).isOne();
    }

    @Test
    void refusesAStaleArgumentWhoseLeaseClosesBeforeTheFlush() throws Exception {
        assertRefused(
                Item.class,
                "stock",
                () -> withStaleItem(() -> {
                    Item item = item();
                    Lease lease = app.locks.acquire(LockRequest.of("item"));
                    caller(() -> {
                        item.stock--;
                        lease.close();
                    });
                }));
        assertThat(rival.stock()).isEqualTo(9);
    }

    @Test
    void refusesAStaleCollectionThatTheCallerHasChanged() throws Exception {
        assertRefused(
                Item.class,
                "sales",
                () -> caller(() -> {
                    assertThat(item().sales).isEmpty();
                    addSale();
                    rivalRuns("INSERT INTO sale (item_id) VALUES (1)");
                    locked(this::item);
                }));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void refusesToRewriteAStaleCollectionOfAnArgument(boolean replaced) throws Exception {
        saveCustomer();
        assertRefused(
                Regular.class,
                "payments",
                () -> request(() -> {
                    Customer customer = customer();
                    rivalRuns("INSERT INTO payments (customer_id, amount) VALUES (1, 5)");
                    locked(() -> {
                        if (replaced) {
                            customer.payments = new ArrayList<>(customer.payments);
                        }
                        customer.payments.add(new Payment());
                    });
                }));
        assertThat(count("payments WHERE amount = 5")).isOne();
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                    points              | UPDATE regular SET points = 1
                    note                | UPDATE customer SET note = NULL
                    credit              | UPDATE customer SET credit = 0.41
                    seen                | UPDATE customer SET seen = seen + INTERVAL '1' SECOND
                    photo               | UPDATE customer SET photo = 'x'
                    quota               | UPDATE customer SET quota = 0
                    state               | UPDATE customer SET state = 'BLOCKED'
                    settings            | UPDATE customer SET settings = 'light'
                    extras              | UPDATE customer SET extras = '{"theme": "light"}'
                    address.town        | UPDATE customer SET town = 'city'
                    address.seat        | UPDATE customer SET seat_id = NULL
                    address.rent.amount | UPDATE customer SET amount = 11
                    favourite           | UPDATE customer SET favourite_id = NULL
                    backup              | UPDATE customer SET backup_digits = 2
                    card                | UPDATE card SET customer_id = NULL
                    tags                | UPDATE tags SET tags = 'c' WHERE tags = 'a'
                    visits              | UPDATE visits SET visits = CASE WHEN place = 0 THEN 'y' ELSE 'x' END
                    limits              | UPDATE limits SET limits = 2
                    limits              | UPDATE limits SET period = 'week'
                    payments            | UPDATE payments SET amount = 11
                    seats               | DELETE FROM bookings
                    tickets             | DELETE FROM ticket
                    """)
    void findsAChangeInEachMapping(String attribute, String sql) throws Exception {
        saveCustomer();
        assertRefused(
                Regular.class,
                attribute + " ",
                () -> request(() -> {
                    customer();
                    rivalRuns(sql);
                    locked(this::customer);
                }));
    }

    @Test
    void findsAChangeOfAnEntityWithACompositeId() throws Exception {
        save(new Card(), new Voucher());
        for (Class<?> type : List.of(Card.class, Voucher.class)) {
            request(() -> {
                Work find = () -> jpa.find(type, new Code());
                find.run();
                locked(find);
                rivalRuns("UPDATE " + (type == Card.class ? "card" : "voucher") + " SET amount = 11");
                assertRefused(type, type == Card.class ? "fee.amount" : "worth.amount", () -> locked(find));
            });
        }
    }

    @Test
    void aDynamicUpdateIsRefusedOnlyForTheColumnsThatItWrites() throws Exception {
        save(new Parcel());
        request(() -> {
            Parcel parcel = jpa.find(Parcel.class, 1L);
            rivalRuns("UPDATE parcel SET status = 'sent'");
            locked(() -> {
                parcel.note = "fragile";
                jpa.flush();
            });
            assertThat(parcel.loads).isOne();
            assertRefused(
                    Parcel.class,
                    "status",
                    () -> locked(() -> {
                        parcel.note = "urgent";
                        jpa.flush();
                        parcel.status = "held";
                    }));
        });
        assertThat(count("parcel WHERE status = 'sent' AND note = 'fragile'")).isOne();
    }

    @Test
    void refusesAStaleFindInAReadOnlyTransaction() throws Exception {
        assertRefused(Item.class, "stock", () -> withStaleItem(() -> app.run(() -> items.findById(1L))));
    }

    @Test
    void refusesAStaleFindWithoutATransactionAtOnce() throws Exception {
        assertRefused(Item.class, "stock", () -> withStaleItem(() -> app.run(() -> app.store(item().stock - 1))));
        assertThat(rival.stock()).isEqualTo(9);
    }

    @Test
    void refusesAStaleFindInACallbackBeforeTheCommit() throws Exception {
        Work register =
                () -> TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void beforeCommit(boolean readOnly) {
                        insertSale("of " + item().stock);
                    }
                });
        assertRefused(Item.class, "stock", () -> withStaleItem(() -> locked(register)));
        assertThat(count("sale")).isZero();
    }

    @ParameterizedTest
    @MethodSource("repositoryQueries")
    void aStaleFindThrowsBeforeTheMethodCanActOnIt(IntSupplier stock) throws Exception {
        List<Integer> sentToAnotherSystem = new ArrayList<>();
        for (IntSupplier find : List.of(stock, () -> item().stock)) {
            assertRefused(
                    Item.class,
                    "stock",
                    () -> withStaleItem(() -> locked(() -> sentToAnotherSystem.add(find.getAsInt()))));
        }
        assertThat(sentToAnotherSystem).isEmpty();
    }

    @Test
    void aCaughtRefusalOfAFindStillRollsBack() {
        assertThatThrownBy(() -> withStaleItem(() -> locked(() -> {
                    insertSale("mine");
                    assertThatThrownBy(items::findNatively).isInstanceOf(ObjectOptimisticLockingFailureException.class);
                })))
                .isInstanceOf(UnexpectedRollbackException.class);
        assertThat(count("sale")).isZero();
    }

    @Test
    void aCaughtRefusalOfAFlushStillRollsBack() {
        assertThatThrownBy(() -> withStaleItem(() -> locked(() -> {
                    insertSale("mine");
                    jpa.getReference(Item.class, 1L).stock--;
                    assertThatThrownBy(jpa::flush).isInstanceOf(OptimisticLockException.class);
                    jpa.clear();
                })))
                .isInstanceOf(UnexpectedRollbackException.class);
        assertThat(count("sale")).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRetryInTheSameRequestSucceeds(boolean onlyFinds) throws Exception {
        Work work = onlyFinds ? () -> app.store(item().stock - 1) : this::sell;
        withStaleItem(() -> {
            assertRefused(Item.class, "stock", () -> locked(work));
            locked(work);
        });
        assertThat(rival.stock()).isEqualTo(8);
    }

    // Correct programs

    @ParameterizedTest
    @MethodSource("locks")
    void anUnchangedEntityIsCommitted(Around lock) throws Exception {
        request(() -> {
            Item item = item();
            assertThat(item.sales).isEmpty();
            lock.run(this::sell);
            lock.run(() -> item.stock--);
        });
        assertThat(rival.stock()).isEqualTo(8);
    }

    @Test
    void aLockThatIsTakenBeforeTheFirstLoadNeedsNoCheck() throws Exception {
        request(() -> {
            seat();
            rivalSells();
            locked(() -> {
                item();
                locked(this::sell);
            });
        });
        assertThat(rival.stock()).isEqualTo(8);
    }

    @Test
    void aRefreshMakesAStaleEntityCurrent() throws Exception {
        withStaleItem(() -> locked(() -> {
            jpa.refresh(jpa.getReference(Item.class, 1L));
            sell();
        }));
        request(() -> {
            Item argument = item();
            rivalSells();
            locked(() -> {
                jpa.refresh(argument);
                argument.stock--;
            });
        });
        assertThat(rival.stock()).isEqualTo(6);
    }

    @ParameterizedTest
    @ValueSource(strings = {"nothing", "a reference", "a loaded proxy", "the entity"})
    void aRefreshOfAReferenceWorksWhateverTheSessionHas(String before) throws Exception {
        request(() -> {
            seat();
            switch (before) {
                case "a reference" -> jpa.getReference(Item.class, 1L);
                case "a loaded proxy" -> jpa.getReference(Item.class, 1L).getStock();
                case "the entity" -> item();
                default -> {}
            }
            rivalSells();
            locked(() -> {
                Item item = jpa.getReference(Item.class, 1L);
                jpa.refresh(item);
                insertSale("of " + item.getStock() + " and " + item().getStock());
            });
        });
        assertThat(count("sale WHERE note = 'of 9 and 9'")).isOne();
    }

    @Test
    void anAtomicUpdateNeedsNoCurrentEntity() throws Exception {
        withStaleItem(() -> locked(items::decrement));
        assertThat(rival.stock()).isEqualTo(8);
    }

    @Test
    void anAtomicUpdateMayFollowAFindOfTheUnchangedEntity() throws Exception {
        request(() -> {
            item();
            locked(() -> {
                app.store(item().stock - 1);
                sell();
            });
        });
        assertThat(rival.stock()).isEqualTo(9);
    }

    @Test
    void aStaleEntityThatIsOnlyReadAsAnArgumentKeepsItsValues() throws Exception {
        request(() -> {
            Item item = item();
            rivalSells();
            locked(() -> insertSale("of " + item.stock));
            assertThat(item.sales).as("the view can load a collection").hasSize(1);
        });
        assertThat(count("sale WHERE note = 'of 10'")).isOne();
    }

    @Test
    void nothingIsCheckedAfterTheReleaseOrUnderASharedOrIgnoredLock() throws Exception {
        withStaleItem(() -> {
            locked(() -> {});
            app.calls.write(this::item);
            app.context.getBean(Reader.class).read(this::item);
            app.calls.locked(List.of("ignored"), this::sell);
        });
        assertThat(rival.stock()).isEqualTo(9);
    }

    @Test
    void theSessionOfASuspendedTransactionIsNotChecked() throws Exception {
        caller(() -> {
            item();
            rivalSells();
            app.calls.lockedSeparately(this::sell);
            item();
        });
        assertThat(rival.stock()).isEqualTo(8);
    }

    @Test
    void valuesThatTheDatabaseHasRoundedAreNoChange() throws Exception {
        request(() -> {
            saveCustomer();
            Payment rent = customer().address.rent;
            locked(() -> {
                jpa.find(Ticket.class, 1L).stock--;
                rent.amount = BigDecimal.ONE;
            });
            locked(() -> customer().note = "mine");
        });
        assertThat(count("ticket WHERE stock = 9")).isOne();
        assertThat(count("customer WHERE amount = 1 AND note = 'mine'")).isOne();
    }

    @Test
    void eachUnchangedMappingIsCommitted() throws Exception {
        saveCustomer();
        request(() -> {
            Customer customer = customer();
            locked(() -> {
                customer();
                jpa.find(Ticket.class, 1L);
            });
            locked(() -> {
                customer.note = "mine";
                customer.tags.add("c");
                customer.visits.add(0, "w");
                customer.limits.put("week", 2);
                customer.payments.add(new Payment());
                customer.seats.clear();
            });
            locked(this::customer);
            locked(() -> jpa.remove(customer.tickets.remove(0)));
        });
        assertThat(count("tags")).isEqualTo(3);
        assertThat(count("ticket")).isZero();
    }

    @Test
    void readOnlyEntitiesAreComparedToo() throws Exception {
        saveCustomer();
        request(() -> {
            jpa.unwrap(Session.class).setDefaultReadOnly(true);
            customer();
            locked(this::customer);
            rivalRuns("UPDATE regular SET points = 1");
            assertRefused(Regular.class, "points", () -> locked(this::customer));
        });
    }

    @Test
    void theCallersUnflushedChangesAreKept() throws Exception {
        insertSale("first");
        caller(() -> {
            sell();
            item().sales.get(0).note = "mine";
            jpa.persist(addSale());
            addSale();
            saveCustomer();
            locked(() -> {
                item();
                customer();
            });
        });
        assertThat(rival.stock()).isEqualTo(9);
        assertThat(count("sale")).isEqualTo(3);
        assertThat(count("sale WHERE note = 'mine'")).isOne();
    }

    @Test
    void theSessionsOwnInsertOfAnOwningSideIsNoConflict() throws Exception {
        save(new Regular());
        request(() -> {
            assertThat(item().sales).isEmpty();
            Sale sale = new Sale();
            sale.item = item();
            Card card = new Card();
            card.customer = customer();
            save(sale, card);
            locked(() -> {
                customer();
                sell();
            });
        });
        assertThat(rival.stock()).isEqualTo(9);
    }

    @Test
    void theSessionsOwnDeleteOfAnOwningSideIsNoConflict() throws Exception {
        Customer user = new Regular();
        user.backup = new Card();
        save(user.backup, user);
        request(() -> {
            Customer loaded = jpa.find(Card.class, new Code()).users.get(0);
            caller(() -> jpa.remove(loaded));
            locked(() -> insertSale("of " + jpa.find(Card.class, new Code()).fee.amount));
        });
        assertThat(count("customer")).isZero();
        assertThat(count("sale")).isOne();
    }

    @Test
    void aChangeOfAnotherRowIsNoConflict() throws Exception {
        insertSale("first");
        caller(() -> {
            List<Sale> sales = item().sales;
            sales.get(0).note = "mine";
            Sale added = new Sale();
            added.item = item();
            rivalRuns("UPDATE item SET note = 'theirs'");
            locked(() -> seat().stock--);
            sales.add(added);
        });
        assertThat(count("sale")).isEqualTo(2);
        assertThat(count("item WHERE note = 'theirs'")).isOne();
    }

    @Test
    void aCallbackCanTakeALockDuringTheFlush() throws Exception {
        AtomicInteger calls = new AtomicInteger();
        caller(() -> {
            Sale sale = addSale();
            sale.beforeWrite = () -> app.locks.run(LockRequest.of("sale:" + calls.incrementAndGet()), lease -> {});
            jpa.persist(sale);
            sale.note = "mine";
        });
        assertThat(calls).hasValue(2);
        assertThat(count("sale WHERE note = 'mine'")).isOne();
    }

    @Test
    void aRowThatARestrictionHidesCanBeRestored() throws Exception {
        save(new Paper());
        caller(() -> {
            Paper paper = (Paper)
                    jpa.createNativeQuery("SELECT * FROM paper", Paper.class).getSingleResult();
            locked(() -> {
                paper.deleted = false;
                jpa.merge(paper);
            });
        });
        assertThat(count("paper WHERE deleted = false")).isOne();
    }

    @Test
    void aFilteredCollectionIsComparedWithTheFilter() throws Exception {
        saveCustomer();
        caller(() -> {
            jpa.unwrap(Session.class).enableFilter("visible");
            customer();
            locked(() -> assertThat(customer().tags).containsExactly("a"));
        });
    }

    @Test
    void aPartlyFetchedCollectionCanBePassedButNotFoundAgain() throws Exception {
        insertSale("open");
        insertSale("cancelled");
        String open = "SELECT i FROM item i JOIN FETCH i.sales s WHERE s.note = 'open'";
        request(() -> {
            Item item = jpa.createQuery(open, Item.class).getSingleResult();
            locked(() -> item.sales.forEach(sale -> sale.note = "shipped"));
            assertRefused(Item.class, "sales", () -> locked(this::item));
        });
        assertThat(count("sale WHERE note = 'shipped'")).isOne();
    }

    @Test
    void theCallersOwnSqlCountsAsAChange() throws Exception {
        assertRefused(
                Item.class,
                "stock",
                () -> caller(() -> {
                    Item item = item();
                    app.sell();
                    locked(() -> item.stock--);
                }));
        assertThat(rival.stock()).isEqualTo(10);
    }

    // The warning and the cost

    @Test
    void warnsOnceOfAUseThatContentionWouldFail() throws Exception {
        save(new Notice());
        Work find = () -> jpa.find(Notice.class, 1L);
        try (LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class)) {
            request(() -> {
                locked(find);
                locked(() -> {});
                locked(() -> jpa.refresh(jpa.getReference(Notice.class, 1L)));
                assertThat(warnings.messages()).isEmpty();
                locked(() -> jpa.refresh(jpa.find(Notice.class, 1L)));
                assertThat(warnings.messages()).hasSize(1);
                locked(find);
            });
            assertThat(warnings.messages())
                    .singleElement()
                    .asString()
                    .contains(Notice.class.getName(), "Take the lock before");
        }
    }

    @Test
    void allColumnsShareOneQuery() throws Exception {
        saveCustomer();
        request(() -> {
            Customer customer = customer();
            queries.set(0);
            locked(() -> customer.note = "mine");
            assertThat(queries).hasValue(1);
        });
    }

    @Test
    void theResultsOfAQueryAndTheirCollectionsAreComparedTogether() throws Exception {
        insertItems(300);
        request(() -> {
            items.findAll().forEach(item -> assertThat(item.sales).isEmpty());
            queries.set(0);
            locked(() -> items.findAll().forEach(item -> item.stock--));
            assertThat(queries).as("the query, the items and their sales").hasValue(3);

            rivalRuns("INSERT INTO sale (item_id) VALUES (299)");
            assertRefused(Item.class, "sales", () -> locked(items::findAll));
        });
        assertThat(count("item WHERE stock = 9")).isEqualTo(300);
    }

    @Tag("full")
    @Test
    void aQueryComparesAtMost500Entities() throws Exception {
        insertItems(1001);
        request(() -> {
            items.findAll();
            queries.set(0);
            locked(items::findAll);
            assertThat(queries).hasValue(1 + 3);

            rivalRuns("UPDATE item SET stock = 0 WHERE id = 1001");
            assertRefused(Item.class, "stock", () -> locked(items::findAll));
        });
    }

    @Tag("full")
    @Test
    void aFindOfAParentCostsThreeQueriesForAnyNumberOfChildren() throws Exception {
        for (int i = 0; i < 300; i++) {
            insertSale("open");
        }
        caller(() -> {
            List<Sale> sales = List.copyOf(item().sales);
            queries.set(0);
            for (Sale sale : sales) {
                app.calls.locked(List.of("sale:" + sale.id), this::item);
            }
            assertThat(queries).hasValue(3 * 300);
        });
    }

    @Test
    void aSetIsComparedInOnePass() throws Exception {
        save(new Bundle());
        String insert = "INSERT INTO bundle_serials (bundle_id, serials) VALUES (1, ?)";
        new Random(1).ints(200).forEach(number -> app.jdbc.update(insert, number));
        request(() -> {
            assertThat(jpa.find(Bundle.class, 1L).serials).hasSize(200);
            Serial.COMPARISONS.set(0);
            locked(() -> jpa.find(Bundle.class, 1L));
            assertThat(Serial.COMPARISONS).hasValueBetween(200, 10 * 200);
        });
    }

    @Test
    void aDeleteIsComparedOnceHoweverManyQueriesFollow() throws Exception {
        request(() -> {
            Seat seat = seat();
            queries.set(0);
            locked(() -> {
                jpa.remove(seat);
                items.count();
                items.count();
            });
            assertThat(queries).hasValue(1 + 2);
        });
        assertThat(count("seat")).isZero();
    }

    @Test
    void onlyAUsedEntityCostsAQueryAndOnlyOncePerLock() throws Exception {
        insertItems(30);
        request(() -> {
            List<Item> all = items.findAll();
            queries.set(0);
            for (Item item : all) {
                app.calls.locked(List.of("item:" + item.id), () -> {
                    items.findById(item.id);
                    items.findById(item.id).orElseThrow().stock--;
                });
            }
            assertThat(queries).hasValue(30);
        });
        assertThat(count("item WHERE stock = 9")).isEqualTo(30);
    }

    @Test
    void anEntityThatIsLoadedOrInsertedUnderTheLockIsNotChecked() throws Exception {
        request(() -> {
            seat();
            app.run(() -> {
                save(new Parcel());
                item();
                queries.set(0);
                app.calls.write(() -> {
                    jpa.find(Parcel.class, 1L).note = "mine";
                    sell();
                });
                assertThat(queries).hasValue(0);
            });
        });
    }

    @Test
    void aClosedSessionIsForgotten() throws Exception {
        List<WeakReference<Object>> sessions = new ArrayList<>();
        request(() -> {
            item();
            locked(this::sell);
            sessions.add(new WeakReference<>(jpa.getDelegate()));
        });
        Wait.until("the session is collected", () -> {
            System.gc();
            return sessions.get(0).get() == null;
        });
    }
}
