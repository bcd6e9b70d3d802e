package dev.holdfast.spring.internal.lifecycle;

import static dev.holdfast.spring.internal.StarterLog.LOG;

import dev.holdfast.spring.internal.method.LockedMethods;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.SpringVersion;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.ConcurrentTaskScheduler;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.FixedDelayTask;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.config.Task;
import org.springframework.scheduling.config.TaskSchedulerRouter;

/**
 * Warns if a cron job with {@code holdAtLeast} may have to wait for a thread. The job can then start after
 * another instance's hold has ended, and repeat the tick.
 *
 * <p>This configurer changes nothing. Spring calls it after the application's, because auto-configured beans come last.
 */
public final class SchedulerCheck implements SchedulingConfigurer {
    private final LockedMethods methods;
    private final BeanFactory beans;

    public SchedulerCheck(LockedMethods methods, BeanFactory beans) {
        this.methods = methods;
        this.beans = beans;
    }

    @Override
    public void configureTasks(ScheduledTaskRegistrar registrar) {
        // Spring wraps a task's runnable, so only the task's text names its method.
        Set<String> locked = methods.namesWithHoldAtLeast();
        if (registrar.getCronTaskList().stream().map(Task::toString).noneMatch(locked::contains)) {
            return;
        }
        List<String> atRisk = tasksByExecutor(registrar).entrySet().stream()
                .filter(each -> lacksThreads(each.getKey(), each.getValue()))
                .flatMap(each -> each.getValue().stream())
                .filter(registrar.getCronTaskList()::contains)
                .map(Task::toString)
                .filter(locked::contains)
                .distinct()
                .toList();
        if (!atRisk.isEmpty()) {
            LOG.log(
                    System.Logger.Level.WARNING,
                    "The scheduled jobs " + atRisk + " can run twice per tick, because other jobs can occupy their"
                            + " scheduler beyond holdAtLeast. Give each job a thread with"
                            + " spring.task.scheduling.pool.size, or in a bean named taskScheduler if the application"
                            + " has a scheduler bean or uses virtual threads");
        }
    }

    private Map<Object, List<Task>> tasksByExecutor(ScheduledTaskRegistrar registrar) {
        Router router = new Router();
        router.setBeanFactory(beans);
        try {
            TaskScheduler configured = Objects.requireNonNullElse(registrar.getScheduler(), router);
            return Stream.of(
                            registrar.getCronTaskList(),
                            registrar.getTriggerTaskList(),
                            registrar.getFixedRateTaskList(),
                            registrar.getFixedDelayTaskList())
                    .<Task>flatMap(List::stream)
                    .collect(Collectors.groupingBy(task -> router.executor(configured, task)));
        } catch (RuntimeException noExecutor) {
            // A test's stub of a scheduler must not fail the startup, and Spring reports a missing scheduler itself.
            return Map.of();
        } finally {
            router.destroy();
        }
    }

    private static boolean lacksThreads(Object executor, List<Task> tasks) {
        if (tasks.size() < 2) {
            return false;
        }
        if (executor instanceof SimpleAsyncTaskScheduler) {
            // Spring 6.1 runs fixedDelay jobs on the thread that starts all other jobs.
            return String.valueOf(SpringVersion.getVersion()).startsWith("6.1.")
                    && tasks.stream().anyMatch(FixedDelayTask.class::isInstance);
        }
        if (executor instanceof ScheduledThreadPoolExecutor pool) {
            return pool.getCorePoolSize() < tasks.size();
        }
        // Executors.newSingleThreadScheduledExecutor(), which is also Spring's fallback, hides its pool.
        return executor.getClass().getSimpleName().equals("DelegatedScheduledExecutorService");
    }

    /** Finds a task's executor by Spring's own rules, which only a subclass can call. */
    private static final class Router extends TaskSchedulerRouter {
        Object executor(TaskScheduler configured, Task task) {
            TaskScheduler scheduler = configured.getClass() == TaskSchedulerRouter.class
                    ? determineTargetScheduler(task.getRunnable())
                    : configured;
            if (scheduler instanceof ThreadPoolTaskScheduler pool) {
                return pool.getScheduledExecutor();
            }
            return scheduler instanceof ConcurrentTaskScheduler adapter ? adapter.getConcurrentExecutor() : scheduler;
        }
    }
}
