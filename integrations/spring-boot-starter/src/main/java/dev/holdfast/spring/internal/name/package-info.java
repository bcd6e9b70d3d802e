/** Parses the annotation's lock names at startup, and evaluates them for each call. */
@NullMarked
package dev.holdfast.spring.internal.name;

import org.jspecify.annotations.NullMarked;
