/** Runs a program under a lease, and stops it before the lease ends. Read {@code Supervisor} first. */
@NullMarked
package dev.holdfast.lock.cli.process;

import org.jspecify.annotations.NullMarked;
