@NullMarked
package dev.holdfast.lock.mysql.internal.named;

import org.jspecify.annotations.NullMarked;
