/** Features that are built on a plain acquire: asynchronous calls, groups and elections. */
@NullMarked
package dev.holdfast.lock.internal.engine.pattern;

import org.jspecify.annotations.NullMarked;
