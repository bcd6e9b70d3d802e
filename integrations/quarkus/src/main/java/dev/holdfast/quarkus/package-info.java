/** Holdfast for Quarkus. An application sets {@code holdfast.uri}, and injects a {@code LockClient}. */
@NullMarked
package dev.holdfast.quarkus;

import org.jspecify.annotations.NullMarked;
