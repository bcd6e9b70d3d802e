@NullMarked
package dev.holdfast.lock.tck.internal.clock;

import org.jspecify.annotations.NullMarked;
