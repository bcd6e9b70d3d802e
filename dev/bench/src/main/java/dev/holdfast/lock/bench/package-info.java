/** Benchmarks that compare Holdfast with other lock libraries. */
@NullMarked
package dev.holdfast.lock.bench;

import org.jspecify.annotations.NullMarked;
