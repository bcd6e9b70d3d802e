/** An application that has moved from Redisson, with the samples of docs/migration.md. */
@NullMarked
package dev.holdfast.compatibility.migrated;

import org.jspecify.annotations.NullMarked;
