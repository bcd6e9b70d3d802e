/**
 * Runs each tick of a cron job on one instance.
 *
 * <p>A call by Spring's scheduler first claims the tick's <i>mark</i>, a lock whose name holds the scheduled time, and then
 * takes the job's lock like any other caller. The mark stays taken until the next tick, so a late instance skips the job.
 * In the other order, an instance that asks for an old tick could hold the job's lock just when another asks for a new one.
 *
 * <p>{@link SchedulerCalls} recognizes the scheduler, {@link CronJob} finds the tick of its call, {@link Cron} names the
 * mark, and {@link TickMark} claims it. A call with the mark but without the job's lock has kept the other instances out, so
 * {@link TickLog} warns of it.
 */
@NullMarked
package dev.holdfast.spring.internal.tick;

import org.jspecify.annotations.NullMarked;
