/** Holdfast for Micronaut. An application sets {@code holdfast.uri}, and injects a {@code LockClient}. */
@NullMarked
package dev.holdfast.micronaut;

import org.jspecify.annotations.NullMarked;
