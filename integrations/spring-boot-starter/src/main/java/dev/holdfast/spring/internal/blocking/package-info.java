/** Acquires the locks of a blocking method, and runs the method under them. */
@NullMarked
package dev.holdfast.spring.internal.blocking;

import org.jspecify.annotations.NullMarked;
