package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.spi.AcquireResult.Place;

/**
 * A position in the server's queue that one caller of this client passes to another.
 *
 * @param attempt the attempt whose owner ID the server knows the position by
 * @param tokenFloor the highest token that this client had received when the position was requested
 */
public record QueuePosition(LockAttempt attempt, Place place, long tokenFloor) {}
