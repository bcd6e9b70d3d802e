/** Fencing in a JDBC database, for any lock provider: of whole transactions, or of single rows with tokens. */
@NullMarked
package dev.holdfast.lock.jdbc;

import org.jspecify.annotations.NullMarked;
