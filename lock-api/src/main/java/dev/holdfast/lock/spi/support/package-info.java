/**
 * For providers: a base class for backends, and optional utilities. {@link PollingBackend} builds a backend from four
 * blocking operations. The utilities open and probe a backend, batch and limit its requests, supply credentials, hash
 * names, compute delays and deadlines, keep virtual threads from delaying renewals, and discard pooled connections.
 */
@NullMarked
package dev.holdfast.lock.spi.support;

import org.jspecify.annotations.NullMarked;
