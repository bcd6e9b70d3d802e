/**
 * For providers: a base class for backends, and optional utilities.
 *
 * <table class="striped">
 * <caption>Which class solves which problem</caption>
 * <tr><th>Problem<th>Class
 * <tr><td>The store expires leases and has a blocking driver, so four operations make a backend.<td>{@link PollingBackend}
 * <tr><td>A failure during opening must leave nothing open.<td>{@link Backends}
 * <tr><td>The guarantees depend on server settings that can change.<td>{@link ProbeCache}
 * <tr><td>Each new connection needs the latest credentials.<td>{@link CredentialsCache}
 * <tr><td>A further login has its password in a file.<td>{@link PasswordFile}
 * <tr><td>A broken connection must go back to the application's JDBC pool.<td>{@link PooledConnections}
 * <tr><td>A lock name does not fit the server's keys.<td>{@link NameHashing}
 * <tr><td>Deadlines must not overflow, and leases must be rounded up to the server's unit.<td>{@link Deadlines}
 * <tr><td>Retries need growing delays.<td>{@link Backoff}
 * <tr><td>Concurrent callers should share round trips.<td>{@link Batcher}
 * <tr><td>The requests of thousands of queued waiters would delay a renewal.<td>{@link WaiterLimit}
 * <tr><td>Cleanup must keep up with callers that give up, even at high latency.<td>{@link CleanupPipeline}
 * <tr><td>A suspended virtual thread must not block renewals on the provider's own state.<td>{@link Mutex}
 * <tr><td>A suspended virtual thread must not block renewals on a client library's locks.<td>{@link Offload}
 * </table>
 */
@NullMarked
package dev.holdfast.lock.spi.support;

import org.jspecify.annotations.NullMarked;
