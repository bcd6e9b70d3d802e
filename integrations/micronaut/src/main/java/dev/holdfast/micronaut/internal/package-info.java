/** The beans that manage each lock client of an application. */
@NullMarked
package dev.holdfast.micronaut.internal;

import org.jspecify.annotations.NullMarked;
