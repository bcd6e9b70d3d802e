/** Tells the other internal packages which optional libraries are present, and holds the starter's logger. */
@NullMarked
package dev.holdfast.spring.internal;

import org.jspecify.annotations.NullMarked;
