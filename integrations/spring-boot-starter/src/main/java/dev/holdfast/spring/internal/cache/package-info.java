/** Keeps a cache's writes within the lock under which they were made. */
@NullMarked
package dev.holdfast.spring.internal.cache;

import org.jspecify.annotations.NullMarked;
