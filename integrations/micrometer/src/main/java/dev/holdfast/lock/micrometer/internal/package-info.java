/** For Holdfast's own modules. This package can change with any build. */
@NullMarked
package dev.holdfast.lock.micrometer.internal;

import org.jspecify.annotations.NullMarked;
