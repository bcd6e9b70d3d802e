/** The parts that use Quarkus's optional extensions. They are no beans, because a bean's classes must all exist. */
@NullMarked
package dev.holdfast.quarkus.internal;

import org.jspecify.annotations.NullMarked;
