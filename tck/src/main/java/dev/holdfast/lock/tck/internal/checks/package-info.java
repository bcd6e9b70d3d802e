/**
 * The TCK's checks. Each interface here has the checks of one subject, and each family in {@code LockProviderTck}
 * implements one or more of them. Family and method names appear in reports and test selectors, and must not change.
 *
 * <p>Backends probe their servers in the background every 10 seconds, and such a probe could consume a one-shot fault
 * like a dropped response. A check must therefore arm such a fault on a newly opened client, or repeat the injection
 * until it takes effect.
 */
@NullMarked
package dev.holdfast.lock.tck.internal.checks;

import org.jspecify.annotations.NullMarked;
