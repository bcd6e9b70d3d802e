/**
 * The settings, errors and probes that named locks and the lease table share. This package depends on neither
 * algorithm, and is not API.
 *
 * <ul>
 *   <li>Settings: {@code MySqlSettings} and {@code LeaseSettings} hold the options. {@code JdbcParameters} translates
 *       the parameters of a JDBC URL.
 *   <li>Sessions: each algorithm implements {@code SqlSession} on connections from a {@code ConnectionSource}, with
 *       {@code JdbcSettings}, {@code SessionVariables}, {@code SessionSchema}, {@code DriverObjects} and
 *       {@code SessionCloser}.
 *   <li>SQL: {@code MySqlDialect} has the differences between MySQL and MariaDB. {@code MySqlErrors} classifies errors.
 *   <li>Probes: {@code MySqlProbe} reads a server's configuration, with {@code ReplicationProbe}, {@code SemiSync} and
 *       {@code JdbcRouting}.
 *   <li>Guarantees: {@code MySqlGuarantees} derives them from a probe and the {@code ServerHistory}.
 *       {@code ReplicationPairWarning} warns of a primary that the client would refuse once its standby stops.
 * </ul>
 */
@NullMarked
package dev.holdfast.lock.mysql.internal.server;

import org.jspecify.annotations.NullMarked;
