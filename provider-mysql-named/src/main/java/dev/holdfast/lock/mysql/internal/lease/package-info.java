/**
 * Leases in a table of MySQL, MariaDB or Galera, for the option {@code lease-table=true}. This package is not API.
 *
 * <p>Each lock name has one row with its owner, its expiry and its latest token. Every change is one statement that
 * commits by itself, so a lease depends on no connection. Waiters poll.
 *
 * <p>Read the classes in this order:
 *
 * <ul>
 *   <li>{@code LeaseSchema} defines the tables, and checks them before the first grant.
 *   <li>{@code LeaseTable} has the statements and the safety argument.
 *   <li>{@code LeaseBackend} implements the SPI with those statements.
 *   <li>{@code Sweeper} deletes the rows of unused names.
 *   <li>{@code Database} runs the statements. {@code LeaseServer} implements it in the provider's package, where it
 *       shares logins, TLS, errors and probes with the named locks.
 * </ul>
 */
@NullMarked
package dev.holdfast.lock.mysql.internal.lease;

import org.jspecify.annotations.NullMarked;
