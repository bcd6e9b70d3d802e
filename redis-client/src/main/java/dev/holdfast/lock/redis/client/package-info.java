/**
 * Internal: code that the Redis and Redlock providers share. This package is independent of any client library; each
 * library has a subpackage. Applications must not use these packages, which may change in any release.
 *
 * <p>Read the classes in this order:
 *
 * <ul>
 *   <li><b>The interface.</b> A provider runs each {@code RedisScript} through a {@code RedisConnector}, which also
 *       subscribes to releases. {@code ScriptCall} matches a response to its request, and {@code RedisErrors} classifies
 *       failures.
 *   <li><b>Logic of both providers.</b> {@code RedisNames} maps locks to keys, {@code Reservations} handles a free lock
 *       that is kept for a waiter, {@code KeyScan} lists locks, and {@code ServerInfo} has the result of a probe.
 *   <li><b>One server.</b> Each library provides a {@code NodeConnector}. In {@code jedis}, start at {@code
 *       JedisConnector}. The packages {@code lettuce} and {@code redisson} adapt their libraries to {@code
 *       async.AsyncConnector}. All three use {@code async.Subscriber}.
 *   <li><b>Several servers.</b> {@code topology.RoutedConnector} sends each request to the primary that {@code
 *       SentinelDiscovery} or {@code ClusterDiscovery} has found. {@code topology.ReplicaWait} makes a script wait for
 *       that primary's replicas.
 *   <li><b>Background work.</b> {@code Alarm} and {@code SerialTask} run tasks that must survive errors.
 * </ul>
 */
@NullMarked
package dev.holdfast.lock.redis.client;

import org.jspecify.annotations.NullMarked;
