/** Decodes arguments, and keeps secrets and control characters out of the output. */
@NullMarked
package dev.holdfast.lock.cli.text;

import org.jspecify.annotations.NullMarked;
