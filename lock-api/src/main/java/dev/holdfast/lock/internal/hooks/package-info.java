/**
 * Hooks for Holdfast's own modules, which can change with any build. The Spring Boot starter uses {@link HoldKeeper},
 * {@link ThreadOwner} and {@link Mark}. The TCK uses {@link LeaseSource} and {@link Leases}. The command line and the starter
 * show an {@link Overview}, and the adapter for Spring Integration uses {@link ViewLease}. The modules for other
 * frameworks share {@link ClientProperties} and {@link TransactionRefusal}.
 */
@NullMarked
package dev.holdfast.lock.internal.hooks;

import org.jspecify.annotations.NullMarked;
