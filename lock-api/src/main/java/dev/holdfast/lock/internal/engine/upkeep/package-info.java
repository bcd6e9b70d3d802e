/** Checks, renews and frees grants. Read {@code LeaseRenewer} and {@code Releaser} first. */
@NullMarked
package dev.holdfast.lock.internal.engine.upkeep;

import org.jspecify.annotations.NullMarked;
