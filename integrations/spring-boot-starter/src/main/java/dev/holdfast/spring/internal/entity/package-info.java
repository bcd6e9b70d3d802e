/**
 * Refuses the use of a stale Hibernate entity under a lock.
 *
 * <p>A session returns its copy of an entity without reading the row again, so a copy from before the lock can lack the
 * previous holder's commit. Such a copy is compared with its row when it is found, updated or deleted under the lock.
 * It is never changed, because the application may have built on its values, or have changes that are not flushed.
 *
 * <ul>
 *   <li>{@code StaleEntities} and {@code RepositoryResults} learn from Hibernate and Spring Data what a session uses.
 *   <li>{@code SessionWatch} knows which entities are older than a lock.
 *   <li>{@code StoredRow} and {@code StoredElements} compare an entity with the database, one {@code Part} at a time.
 *   <li>{@code OwnChanges} tells the session's own move of a child from another holder's.
 *   <li>{@code RowQuery} reads those parts, for many entities at once.
 *   <li>{@code Conflicts} fails the transaction, or warns that contention would.
 *   <li>{@code CacheBypass}, {@code QueryCacheBypass} and {@code CacheEviction} keep the second-level cache from
 *       supplying stale entities.
 * </ul>
 *
 * <p>These classes are loaded only if Hibernate is present. They must also link against Hibernate 6.4.
 */
@NullMarked
package dev.holdfast.spring.internal.entity;

import org.jspecify.annotations.NullMarked;
