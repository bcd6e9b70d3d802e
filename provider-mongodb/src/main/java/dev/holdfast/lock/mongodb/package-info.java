/**
 * Locks in a MongoDB collection. This module uses only the public SPI, and is the complete example of a provider.
 *
 * <p>Each lock name has one document with its owner, its expiry and its token counter. Every change is one {@code
 * findAndModify} that a majority of the replica set has journaled before the client relies on it. Waiters poll.
 *
 * <p>Read the classes in this order:
 *
 * <ul>
 *   <li><b>The SPI.</b> {@code MongoLockProvider} opens a {@code MongoBackend}, which is a {@code PollingBackend}.
 *   <li><b>The algorithm.</b> {@code LockCollection} has the documents, the commands and the safety argument, and
 *       {@code DurableWrites} chooses their write concern. {@code Sweeper} deletes the documents of free locks.
 *   <li><b>Guarantees.</b> {@code MongoProbe} reads the deployment, and {@code MongoGuarantees} derives the claims.
 *   <li><b>Failures.</b> {@code MongoErrors} classifies the driver's exceptions.
 *   <li><b>Options.</b> {@code MongoSettings} has those of every client, and {@code MongoConnector} those of the driver.
 * </ul>
 *
 * <p>The driver does discovery, pooling, login and TLS, and has its own monitor threads. All calls into the driver's
 * pool run on the threads of the time source.
 */
@NullMarked
package dev.holdfast.lock.mongodb;

import org.jspecify.annotations.NullMarked;
