/**
 * Tests of locks in transactions, on PostgreSQL and MySQL, with a rival that acts at a chosen moment.
 *
 * <p>The compatibility tests also run the classes named {@code *IT} on Spring Boot 3.2, so they use only API that both
 * versions have.
 */
@NullMarked
package dev.holdfast.spring.transactions;

import org.jspecify.annotations.NullMarked;
