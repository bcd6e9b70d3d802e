/** Tracks the locks of a thread's blocking calls, and the open transactions that keep those locks. */
@NullMarked
package dev.holdfast.spring.internal.scope;

import org.jspecify.annotations.NullMarked;
