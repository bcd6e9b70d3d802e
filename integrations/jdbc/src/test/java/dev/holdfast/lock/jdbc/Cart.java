package dev.holdfast.lock.jdbc;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseGroup;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.jdbc.internal.GroupFences;
import dev.holdfast.lock.spi.support.NameHashing;
import java.sql.Connection;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.sql.DataSource;

/** A holder of several locks. Like a {@link Seller}, each has its own lock server. */
final class Cart implements AutoCloseable {
    static final Duration WAIT = Duration.ofMinutes(1);

    final LockClient locks = LockProviders.open("memory://" + UUID.randomUUID());
    final LeaseGroup group;

    /** In the order of the given names. */
    final List<Lease> leases;

    Cart(List<String> names) throws InterruptedException {
        group = locks.acquireAll(names.stream()
                .map(name -> LockRequest.of(name).lease(Duration.ofHours(1)))
                .toList());
        Map<String, Lease> byName = group.leases().stream().collect(Collectors.toMap(Lease::name, lease -> lease));
        leases = names.stream().map(byName::get).toList();
    }

    /** Returns lock names in the order of their keys. */
    static List<String> names(int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> "sku:" + i)
                .sorted(Comparator.comparing(Cart::key))
                .toList();
    }

    static String key(String name) {
        return NameHashing.sha256Hex("holdfast/" + name);
    }

    TransactionFence claim(DataSource source) {
        return claim(source, WAIT);
    }

    TransactionFence claim(DataSource source, Duration wait) {
        return GroupFences.claim(locks, leases, source, wait);
    }

    /** Claims one of the locks alone, in an open transaction. */
    TransactionFence claimIn(Connection transaction, String name) {
        return TransactionFence.claimInTransaction(locks, group.lease(name), transaction, WAIT);
    }

    @Override
    public void close() {
        group.close();
        locks.close();
    }
}
