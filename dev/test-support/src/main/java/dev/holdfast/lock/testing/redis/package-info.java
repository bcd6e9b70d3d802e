/** Redis Sentinel and Redis Cluster deployments for tests and benchmarks. They need no Redis client library. */
@NullMarked
package dev.holdfast.lock.testing.redis;

import org.jspecify.annotations.NullMarked;
