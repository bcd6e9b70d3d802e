package dev.holdfast.spring.transactions;

import dev.holdfast.spring.transactions.Entities.Item;
import jakarta.persistence.LockModeType;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.data.domain.Page;
import org.springframework.data.domain.Pageable;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Lock;
import org.springframework.data.jpa.repository.Modifying;
import org.springframework.data.jpa.repository.Query;

/** Returns items in each form that a query method can have. */
public interface ItemRepository extends JpaRepository<Item, Long> {
    interface Stock {
        int getStock();
    }

    Item findByIdLessThan(long id);

    Page<Item> findByIdLessThan(long id, Pageable page);

    Stream<Item> streamByIdLessThan(long id);

    @Lock(LockModeType.PESSIMISTIC_WRITE)
    Optional<Item> findLockedById(long id);

    @Query(value = "SELECT * FROM item", nativeQuery = true)
    List<Item> findNatively();

    @Query("SELECT i, i.id FROM item i")
    List<Object[]> findRows();

    @Query("SELECT i FROM item i")
    Stock findStock();

    /** Stands for a query of a custom fragment, which can return entities of any class. */
    default <T> List<T> returning(List<T> results) {
        return results;
    }

    @Modifying(clearAutomatically = true)
    @Query("UPDATE item SET stock = stock - 1")
    void decrement();
}
