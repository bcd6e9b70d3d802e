package dev.holdfast.lock.redlock;

import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import org.junit.jupiter.api.condition.EnabledIf;

/** Marks tests whose leases are too long to wait for the restart guard, so that they must shift the servers' clocks. */
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@EnabledIf(
        value = "dev.holdfast.lock.tck.process.WallClock#canBeCompiled",
        disabledReason = "needs Linux and a C compiler, to shift the servers' clocks")
@interface NeedsClockShift {}
