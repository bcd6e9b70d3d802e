/**
 * Shifts the wall clocks of other processes. A server preloads {@code ClockLibrary}. A child JVM gets a {@code JvmClock}
 * and starts with {@code ClockAgent}, to which {@code ClockRewriter} redirects each reading of the time.
 */
@NullMarked
package dev.holdfast.lock.tck.internal.clock;

import org.jspecify.annotations.NullMarked;
