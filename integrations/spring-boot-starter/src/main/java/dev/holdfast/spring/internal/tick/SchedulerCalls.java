package dev.holdfast.spring.internal.tick;

import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.method.LockedMethods;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.springframework.aop.SpringProxy;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import reactor.core.publisher.Mono;

/** Tells the calls of Spring's scheduler from calls by hand. Only the stack shows the difference. */
public final class SchedulerCalls {
    private static final Pattern SCHEDULER = Pattern.compile(
            "org\\.springframework\\.scheduling\\.\\w+\\.(ScheduledMethodRunnable|ScheduledAnnotationReactiveSupport).*");

    /** The frames through which the scheduler reaches a method or a suspending function. */
    private static final Pattern PLUMBING = Pattern.compile(
            "(java|jdk\\.internal|sun|com\\.oracle\\.svm|kotlinx?|reactor|io\\.micrometer|org\\.springframework)\\..*");

    /** A method reference has only a hidden frame. */
    private static final StackWalker STACK = StackWalker.getInstance(
            Set.of(StackWalker.Option.RETAIN_CLASS_REFERENCE, StackWalker.Option.SHOW_HIDDEN_FRAMES));

    private SchedulerCalls() {}

    /** Returns whether the scheduler itself, and not one of its jobs, has made the innermost call of a proxy. */
    public static boolean isCalledByScheduler(String method) {
        List<StackWalker.StackFrame> callers =
                STACK.walk(frames -> frames.dropWhile(frame -> !isProxy(frame)).toList());
        boolean entersMethod = false;
        for (StackWalker.StackFrame frame : callers) {
            if (SCHEDULER.matcher(frame.getClassName()).matches()) {
                return entersMethod;
            }
            if (!PLUMBING.matcher(frame.getClassName()).matches()) {
                entersMethod = frame.getMethodName().equals(method);
                if (entersMethod && !isProxy(frame)) {
                    return false; // The body of another job, whose method has the same name.
                }
            }
        }
        return false;
    }

    private static boolean isProxy(StackWalker.StackFrame frame) {
        return SpringProxy.class.isAssignableFrom(frame.getDeclaringClass());
    }

    /** Lets Spring call a probe like this job, and throws if that call is not recognized. */
    public static void requireRecognized(LockedMethod job) {
        if (!isRecognized(job.isReactive() ? ReactiveProbe.create() : new BlockingProbe())) {
            throw LockedMethods.refusal(
                    job.method(),
                    "this version of Holdfast does not recognize the calls of Spring's scheduler, so a tick could run on"
                            + " every instance; use the Holdfast version that supports your Spring version");
        }
    }

    static boolean isRecognized(Probe probe) {
        ScheduledTaskRegistrar tasks = new ScheduledTaskRegistrar();
        new ScheduledAnnotationBeanPostProcessor(tasks).postProcessAfterInitialization(probe, "holdfastProbe");
        tasks.getCronTaskList().forEach(task -> task.getRunnable().run());
        return probe.recognized;
    }

    /** Stands for the proxy of a job. */
    abstract static class Probe implements SpringProxy {
        volatile boolean recognized;
    }

    static final class BlockingProbe extends Probe {
        @Scheduled(cron = "@yearly")
        void run() {
            recognized = isCalledByScheduler("run");
        }
    }

    /** Loaded only with Reactor. Spring schedules suspending functions through the same class as this method. */
    static final class ReactiveProbe extends Probe {
        static Probe create() {
            return new ReactiveProbe();
        }

        @Scheduled(cron = "@yearly")
        Mono<Void> run() {
            recognized = isCalledByScheduler("run");
            return Mono.empty();
        }
    }
}
