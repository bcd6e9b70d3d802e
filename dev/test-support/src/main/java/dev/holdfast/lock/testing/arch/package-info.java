/** ArchUnit rules and a public API listing, for Holdfast's modules. */
@NullMarked
package dev.holdfast.lock.testing.arch;

import org.jspecify.annotations.NullMarked;
