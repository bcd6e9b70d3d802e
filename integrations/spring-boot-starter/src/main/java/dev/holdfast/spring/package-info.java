/**
 * The Spring Boot starter. An application needs two of its types: {@link DistributedLock} runs a method under a lock,
 * and {@link CurrentLock} gives that method its lease. The starter also provides a {@code LockClient} bean.
 *
 * <p>The implementation is in the packages under {@code internal}, which are not API. Each of them uses only packages
 * that follow it in this list, and nothing from this package except the annotation.
 *
 * <ul>
 *   <li>{@code lifecycle}: startup checks, health, and the order in which lock clients open and close.
 *   <li>{@code advice}: the interceptor, through which every annotated call enters, and the checks of a bean's proxy.
 *   <li>{@code fence}: {@code fenced = true}. Only the configuration in this package refers to it.
 *   <li>{@code blocking} and {@code reactive}: the course of one call, and the span of a blocking acquisition.
 *   <li>{@code tick}: the marks by which a cron job runs once per tick.
 *   <li>{@code cache}: the writes of Redis caches, which must end before a release.
 *   <li>{@code transaction}: the listener on Spring's transaction managers, {@code @Transactional}, and JPA.
 *   <li>{@code entity}: the check of Hibernate's entities from before a lock, and the bypass of its cache.
 *   <li>{@code scope}: the locks that a thread's calls and transactions hold, and {@code CallGuard}, through which the
 *       fence joins a call.
 *   <li>{@code method}: the validated settings of each annotated method.
 *   <li>{@code name}: the expressions of lock names.
 *   <li>{@code connection}: the properties, and the default client on the application's connections.
 * </ul>
 */
@NullMarked
package dev.holdfast.spring;

import org.jspecify.annotations.NullMarked;
