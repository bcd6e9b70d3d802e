/** Runs the adapter TCK on other lock libraries and on Holdfast, and tabulates the verdicts. */
@NullMarked
package dev.holdfast.lock.bench.verdicts;

import org.jspecify.annotations.NullMarked;
