/**
 * For tests: the reference backend, with in-process locks on real or virtual time and a simulated server for fault
 * injection.
 */
@NullMarked
package dev.holdfast.lock.memory;

import org.jspecify.annotations.NullMarked;
