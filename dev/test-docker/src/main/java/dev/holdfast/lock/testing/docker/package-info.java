/** Extensions that Testcontainers and JUnit find on the class path of the tests, benchmarks and examples. */
@NullMarked
package dev.holdfast.lock.testing.docker;

import org.jspecify.annotations.NullMarked;
