/** The settings of a client, the requests of its callers, and the errors that they get. */
@NullMarked
package dev.holdfast.lock.internal.engine.request;

import org.jspecify.annotations.NullMarked;
