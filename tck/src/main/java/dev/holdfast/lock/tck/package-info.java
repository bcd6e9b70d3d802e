/**
 * The technology compatibility kit (TCK). Extend {@link dev.holdfast.lock.tck.LockProviderTck} and supply a {@link
 * dev.holdfast.lock.tck.Harness} to test the guarantees that a provider declares.
 *
 * <p>The internal packages form layers. The types here are outside that order, because their default methods call the
 * internals, and moving them would break existing subclasses.
 */
@NullMarked
package dev.holdfast.lock.tck;

import org.jspecify.annotations.NullMarked;
