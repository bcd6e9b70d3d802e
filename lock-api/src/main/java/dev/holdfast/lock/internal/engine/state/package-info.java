/**
 * The locks that a client holds and waits for. Read {@code LockTable} and {@code HeldLock} first. The methods of
 * {@code LockEntry} that need the table's mutex are package-private, so that no other layer can call them.
 */
@NullMarked
package dev.holdfast.lock.internal.engine.state;

import org.jspecify.annotations.NullMarked;
