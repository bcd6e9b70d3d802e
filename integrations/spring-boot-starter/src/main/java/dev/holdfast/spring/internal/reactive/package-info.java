/** Locks methods that return a {@code Mono} or {@code Flux}, and Kotlin's suspending functions. */
@NullMarked
package dev.holdfast.spring.internal.reactive;

import org.jspecify.annotations.NullMarked;
