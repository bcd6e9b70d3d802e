/**
 * For providers: the service provider interface (SPI) that lock backends implement. Start with {@link LockProvider}. A
 * backend only talks to its servers; behaviour that must be the same on every backend is in {@code LockClient}.
 */
@NullMarked
package dev.holdfast.lock.spi;

import org.jspecify.annotations.NullMarked;
