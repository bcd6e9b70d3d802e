/**
 * The steps that checks share. No type here is a check, or refers to one.
 *
 * <ul>
 *   <li>Callers: {@code Clients}, {@code LocalWaiters}, {@code Readers}, {@code Candidate}, {@code Processes} and {@code
 *       Victim}. {@code BackendDriver} calls a backend without a client, and {@code Scenarios} runs steps concurrently.
 *   <li>Faults of one request: {@code InterleavingSweep} runs an {@code InterleavingTrial} or a {@code
 *       RequestFaultTrial} for each request of a {@code SweptOperation}.
 *   <li>Other faults: {@code StaleHolder}, {@code DisturbedCalls}, {@code NodeFaultTrial} with its {@code FaultTraffic},
 *       and {@code VerifiedFaults}.
 *   <li>Observations: {@code LeaseProbe}, {@code RequestCounter} and {@code ServerEntries}.
 * </ul>
 */
@NullMarked
package dev.holdfast.lock.tck.internal.trial;

import org.jspecify.annotations.NullMarked;
