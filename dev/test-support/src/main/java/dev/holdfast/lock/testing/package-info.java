/** Utilities shared by the providers' tests: waiting, background tasks, acquisition attempts and name generators. */
@NullMarked
package dev.holdfast.lock.testing;

import org.jspecify.annotations.NullMarked;
