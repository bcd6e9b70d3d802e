/**
 * The reference backend, behind the URI {@code memory:}. It keeps locks in this process, on real or virtual time, and has
 * a simulated server for fault injection.
 */
@NullMarked
package dev.holdfast.lock.internal.memory;

import org.jspecify.annotations.NullMarked;
