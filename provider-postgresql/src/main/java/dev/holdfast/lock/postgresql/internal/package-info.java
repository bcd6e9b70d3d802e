/** Classes that are public only because the driver instantiates them by name. */
@NullMarked
package dev.holdfast.lock.postgresql.internal;

import org.jspecify.annotations.NullMarked;
