/** Connects Spring's blocking transaction managers and JPA to the scopes. */
@NullMarked
package dev.holdfast.spring.internal.transaction;

import org.jspecify.annotations.NullMarked;
