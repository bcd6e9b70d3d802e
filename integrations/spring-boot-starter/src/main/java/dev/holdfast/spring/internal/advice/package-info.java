/** Intercepts annotated methods, and passes each call to the blocking or the reactive package. */
@NullMarked
package dev.holdfast.spring.internal.advice;

import org.jspecify.annotations.NullMarked;
