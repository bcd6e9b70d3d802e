/** Opens the default lock client from the properties, or from the application's connection settings. */
@NullMarked
package dev.holdfast.spring.internal.connection;

import org.jspecify.annotations.NullMarked;
