package dev.holdfast.lock.tck.internal.catalog;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Names the condition that a check creates; without this annotation it is {@link Condition#NO_FAULT}. The verdict
 * counts a failure of the check for that condition, and a pass only if {@code CheckContext.conditions()} has a record of
 * the injection. A check whose locks meet different conditions also records each lock's condition there.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface Under {
    Condition value();
}
