package dev.holdfast.compatibility.migrated;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.core.annotation.AliasFor;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@Transactional(propagation = Propagation.REQUIRES_NEW)
@dev.holdfast.spring.DistributedLock(name = {})
public @interface DistributedLock {
    @AliasFor(annotation = dev.holdfast.spring.DistributedLock.class, attribute = "name")
    String key();

    @AliasFor(annotation = dev.holdfast.spring.DistributedLock.class, attribute = "waitUpTo")
    String waitTime() default "5s";

    @AliasFor(annotation = dev.holdfast.spring.DistributedLock.class, attribute = "maxHold")
    String leaseTime() default "";

    @AliasFor(annotation = dev.holdfast.spring.DistributedLock.class, attribute = "fenced")
    boolean fenced() default false;

    @AliasFor(annotation = Transactional.class)
    Class<? extends Throwable>[] rollbackFor() default Exception.class;
}
