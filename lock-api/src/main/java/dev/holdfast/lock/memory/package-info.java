/** For tests: virtual time, on which the TCK checks a provider whose server runs in this process. */
@NullMarked
package dev.holdfast.lock.memory;

import org.jspecify.annotations.NullMarked;
