package dev.holdfast.lock.mysql.internal.server;

import java.time.Duration;

/**
 * The options that the lease table's algorithm needs.
 *
 * @param namespace separates the locks of different applications
 * @param operationTimeout the timeout of one request, in nanoseconds
 * @param pollInterval the longest pause between requests for a busy lock
 * @param connections the size of the pool; at least 4
 * @param clockTokens whether a token is at least the server's time in microseconds
 * @param mayCreate whether the client creates missing tables
 * @param lazy whether the client writes nothing before its first acquire
 */
public record LeaseSettings(
        String namespace,
        long operationTimeout,
        Duration pollInterval,
        int connections,
        boolean clockTokens,
        boolean mayCreate,
        boolean lazy) {}
