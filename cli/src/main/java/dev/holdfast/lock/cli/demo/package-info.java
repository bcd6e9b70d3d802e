/** The scenarios of {@code holdfast demo}, and their clients. Read {@code Demo} first. */
@NullMarked
package dev.holdfast.lock.cli.demo;

import org.jspecify.annotations.NullMarked;
