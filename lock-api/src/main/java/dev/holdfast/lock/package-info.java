/**
 * For applications: the lock API. {@link LockProviders} opens a {@link LockClient}, which takes a {@link LockRequest}
 * and returns a {@link Lease}. The <a href="{@docRoot}/index.html">overview</a> groups the other types by task.
 */
@NullMarked
package dev.holdfast.lock;

import org.jspecify.annotations.NullMarked;
