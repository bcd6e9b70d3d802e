package dev.holdfast.lock.tck.internal.catalog;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a check whose result depends on lock-api alone, so that one run on virtual time covers all providers. Every
 * other check is a backend check. When in doubt, and for every safety check, leave this annotation out.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface EngineCheck {}
