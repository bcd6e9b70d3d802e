/** The steps from a request to a lease. Read {@code AcquireOperation} first. */
@NullMarked
package dev.holdfast.lock.internal.engine.acquire;

import org.jspecify.annotations.NullMarked;
