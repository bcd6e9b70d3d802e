package dev.holdfast.spring.internal.method;

import dev.holdfast.lock.LockRequest;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.asm.Type;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.ReflectionUtils;

/**
 * Refuses a repeating job with {@code skipIfBusy} whose lock cannot know the tick, until that lock states
 * {@code holdAtLeast}. One run per interval and a poller on each instance are both common, so no default is right.
 */
public final class MinimumHolds {
    private static final String SHEDLOCK = "net.javacrumbs.shedlock.spring.annotation.SchedulerLock";

    private MinimumHolds() {}

    /** Checks a method that is itself scheduled. */
    public static void checkJob(LockedMethod job, JobSchedule schedule) {
        if (job.leavesMinimumHoldOpen() && schedule.hasInterval()) {
            refuseIfRepeating(job, schedule, "fixedRate and fixedDelay count from each instance's start");
        }
    }

    /** Checks the locked methods that the scheduled methods of these classes call directly. */
    public static void checkCallers(Set<Class<?>> types, LockedMethods methods, ConfigurableListableBeanFactory beans) {
        List<LockedMethod> open =
                methods.all().filter(LockedMethod::leavesMinimumHoldOpen).toList();
        if (open.isEmpty()) {
            return;
        }
        for (Class<?> type : types) {
            if (AnnotationUtils.isCandidateClass(type, Scheduled.class)) {
                for (Method method :
                        ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS)) {
                    JobSchedule schedule = new JobSchedule(method, beans);
                    if (!schedule.isDisabled() && !hasOwnLock(method, type, methods)) {
                        directCallee(method, type, open, beans)
                                .ifPresent(callee -> refuseIfRepeating(
                                        callee,
                                        schedule,
                                        "its lock cannot know the tick of " + LockedMethod.describe(method)
                                                + ", which calls it"));
                    }
                }
            }
        }
    }

    private static boolean hasOwnLock(Method method, Class<?> type, LockedMethods methods) {
        return AnnotatedElementUtils.isAnnotated(method, SHEDLOCK)
                || (LockAnnotations.isAnnotated(method, type)
                        && methods.get(method, type).isExclusive());
    }

    /** Finds none if the caller may take a lock in another way, because a false alarm stops a correct application. */
    private static Optional<LockedMethod> directCallee(
            Method caller, Class<?> type, List<LockedMethod> open, ConfigurableListableBeanFactory beans) {
        List<MethodBody.Call> calls = MethodBody.of(type).stream()
                .filter(body -> body.signature.equals(signature(caller)))
                .limit(1)
                .flatMap(body -> Stream.concat(body.calls.stream(), body.outsideCalls.stream()))
                .toList();
        return open.stream()
                .filter(callee -> calls.stream().anyMatch(call -> reaches(call, callee, beans))
                        && calls.stream().allMatch(call -> !call.mayLock() || reaches(call, callee, beans)))
                .findFirst();
    }

    /** A call through a supertype counts only if no other bean has that type, and the type is not the JDK's. */
    private static boolean reaches(MethodBody.Call call, LockedMethod callee, ConfigurableListableBeanFactory beans) {
        return call.signature().equals(signature(callee.method()))
                && !call.owner().startsWith("java/")
                && MethodSignature.withSupertypes(callee.targetClass())
                        .filter(type -> Type.getInternalName(type).equals(call.owner()))
                        .anyMatch(type -> type == callee.targetClass()
                                || beans.getBeanNamesForType(type, true, false).length == 1);
    }

    private static String signature(Method method) {
        return method.getName() + Type.getMethodDescriptor(method);
    }

    /** An interval that no hold can cover, such as {@code Long.MAX_VALUE}, stands for a single run. */
    private static void refuseIfRepeating(LockedMethod job, JobSchedule schedule, String cause) {
        schedule.shortestInterval()
                .filter(interval -> !interval.isNegative() && interval.compareTo(LockRequest.MAX_LEASE) <= 0)
                .ifPresent(interval -> {
                    throw LockedMethods.refusal(
                            job.method(),
                            cause + ", so every instance would run the job. State which you mean: holdAtLeast = \""
                                    + mostOf(interval)
                                    + "\" runs it about once per interval, by skipping all other calls for that time, and"
                                    + " holdAtLeast = \"0s\" only keeps the runs of a poller from overlapping");
                });
    }

    /** Returns nine tenths of the interval, in a unit that leaves at least two digits. */
    private static String mostOf(Duration interval) {
        Duration most = interval.multipliedBy(9).dividedBy(10);
        if (most.toHours() >= 10) {
            return most.toHours() + "h";
        }
        if (most.toMinutes() >= 10) {
            return most.toMinutes() + "m";
        }
        return most.toSeconds() >= 10 ? most.toSeconds() + "s" : most.toMillis() + "ms";
    }
}
