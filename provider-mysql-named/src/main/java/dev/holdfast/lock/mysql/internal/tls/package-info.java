/** The socket factory, in a package of its own because the module exports it to Connector/J. */
@NullMarked
package dev.holdfast.lock.mysql.internal.tls;

import org.jspecify.annotations.NullMarked;
