/** A hook for Holdfast's own modules, which can change with any build. */
@NullMarked
package dev.holdfast.lock.jdbc.internal;

import org.jspecify.annotations.NullMarked;
