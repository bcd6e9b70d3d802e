/** Finds annotated methods, validates their settings at startup, and builds the lock requests of each call. */
@NullMarked
package dev.holdfast.spring.internal.method;

import org.jspecify.annotations.NullMarked;
