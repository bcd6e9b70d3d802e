package dev.holdfast.lock.tck.internal.catalog;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a check that holds for any lock, so that adapters run it too.
 *
 * <p>Such a check does not call {@code TestClient.lockClient()}, and expects no cleanup, retry or loss notification
 * from the client. A holder whose lease must last comes from {@code CheckContext.newClient}: a lock without a watchdog
 * or session then gets a long lease instead of renewals, unless its lease is constant. A holder whose lease must expire
 * comes from {@code newImpatientClient}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface ForAdapters {
    /** The kinds of locks to which the check applies; by default all. */
    LockKind[] value() default {LockKind.FIXED_LEASE, LockKind.EXTENSIBLE_LEASE, LockKind.WATCHDOG, LockKind.SESSION};

    /** Whether the check applies only to locks on at least three nodes. */
    boolean cluster() default false;
}
