/**
 * Leases in a table of MySQL, MariaDB or Galera, which is the default mode. This package is not API.
 *
 * <p>Each lock name has one row with its owner, its expiry and its latest token. Every change is one statement that
 * commits by itself, so a lease depends on no connection. Concurrent requests share a statement. Waiters poll.
 *
 * <p><b>Safety.</b> An acquire tests the expiry, sets the owner and raises the token under one row lock. The client
 * counts a lease from before its request, so its lease validity ends before the row expires, unless the server's clock
 * jumps ahead.
 *
 * <p>Read the classes in this order:
 *
 * <ul>
 *   <li>{@code LeaseSchema} defines the tables, and checks them before the first grant.
 *   <li>{@code LeaseTable} has the statements and the full safety argument.
 *   <li>{@code BatchStatements} changes several leases at once, by the same rules.
 *   <li>{@code LeaseBackend} implements the SPI with those statements. {@code RequestBatcher} forms its batches.
 *   <li>{@code Sweeper} deletes the rows of unused names.
 *   <li>{@code LeaseServer} runs each request in a {@code LeaseSession} from the {@code LeasePool}.
 *       {@code StalledStatements} keeps timed-out statements from piling up at the server.
 *   <li>{@code LeaseMonitor} runs the probes of {@code internal.server}, and keeps the guarantees current.
 * </ul>
 */
@NullMarked
package dev.holdfast.lock.mysql.internal.lease;

import org.jspecify.annotations.NullMarked;
