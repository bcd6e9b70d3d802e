/**
 * The technology compatibility kit (TCK). Extend {@link dev.holdfast.lock.tck.LockProviderTck} and supply a {@link
 * dev.holdfast.lock.tck.Harness} to test the guarantees that a provider declares.
 *
 * <p>Each internal package uses only those before it:
 *
 * <ol>
 *   <li>{@code history} records grants, and finds the evidence of a violation.
 *   <li>{@code catalog} describes checks, conditions and suites.
 *   <li>{@code report} derives the verdict, and renders it.
 *   <li>{@code fixture} gives a check its clients, clock and assertions.
 *   <li>{@code fault} injects server faults, and fills the guarantee matrix.
 *   <li>{@code nemesis} runs random faults under load.
 *   <li>{@code trial} has the steps that checks share.
 *   <li>{@code checks} has the checks, and explains how to add one.
 *   <li>{@code adapter} lets checks call a lock that is no provider.
 *   <li>{@code runner} selects and runs checks, and classifies their failures.
 * </ol>
 *
 * <p>The types here are outside that order, because their default methods call the internals, and moving them would
 * break existing subclasses.
 */
@NullMarked
package dev.holdfast.lock.tck;

import org.jspecify.annotations.NullMarked;
