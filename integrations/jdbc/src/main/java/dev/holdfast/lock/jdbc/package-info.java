/**
 * Fencing in a JDBC database: the database rejects the writes of a holder that has lost its lock.
 *
 * <p>Prefer {@link TransactionFence}, which protects whole transactions on PostgreSQL, MySQL, MariaDB and H2, with the
 * locks of any backend. {@link JdbcTokenGuard} protects single rows in any database, also in auto-commit mode, but
 * needs fencing tokens and two more columns in each table.
 */
@NullMarked
package dev.holdfast.lock.jdbc;

import org.jspecify.annotations.NullMarked;
