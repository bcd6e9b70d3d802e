/** The engine's background threads and their limits. Read {@code MaintenanceLoop} first. */
@NullMarked
package dev.holdfast.lock.internal.engine.task;

import org.jspecify.annotations.NullMarked;
