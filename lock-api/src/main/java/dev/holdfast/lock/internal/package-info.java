/** Utilities shared by the packages of this module. Neither this package nor its subpackages are API. */
@NullMarked
package dev.holdfast.lock.internal;

import org.jspecify.annotations.NullMarked;
