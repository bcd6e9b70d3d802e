/** Tests that programs and stored locks of the released version keep working. */
@NullMarked
package dev.holdfast.compatibility;

import org.jspecify.annotations.NullMarked;
