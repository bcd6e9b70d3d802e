/** Implements {@code fenced = true}. The other packages know the fence only as a {@code CallGuard}. */
@NullMarked
package dev.holdfast.spring.internal.fence;

import org.jspecify.annotations.NullMarked;
