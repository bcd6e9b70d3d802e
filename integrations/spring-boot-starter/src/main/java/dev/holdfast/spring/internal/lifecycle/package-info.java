/** Checks the configuration at startup, reports health, and orders the creation and closing of lock clients. */
@NullMarked
package dev.holdfast.spring.internal.lifecycle;

import org.jspecify.annotations.NullMarked;
