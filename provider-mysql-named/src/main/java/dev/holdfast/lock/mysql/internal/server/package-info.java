@NullMarked
package dev.holdfast.lock.mysql.internal.server;

import org.jspecify.annotations.NullMarked;
