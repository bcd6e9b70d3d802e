package dev.holdfast.spring.internal.advice;

import dev.holdfast.spring.internal.OptionalLibraries;
import dev.holdfast.spring.internal.method.JobSchedule;
import dev.holdfast.spring.internal.method.LockAnnotations;
import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.method.LockedMethods;
import dev.holdfast.spring.internal.method.MinimumHolds;
import dev.holdfast.spring.internal.reactive.ReactiveLocking;
import dev.holdfast.spring.internal.tick.Cron;
import dev.holdfast.spring.internal.tick.CronJob;
import dev.holdfast.spring.internal.tick.DefaultRetry;
import dev.holdfast.spring.internal.tick.SchedulerCalls;
import dev.holdfast.spring.internal.tick.Tick;
import dev.holdfast.spring.internal.tick.TickLog;
import dev.holdfast.spring.internal.tick.TickMetrics;
import java.lang.reflect.Method;
import java.time.Clock;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.aopalliance.intercept.MethodInterceptor;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.KotlinDetector;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.scheduling.config.TaskSchedulerRouter;
import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;
import org.springframework.util.function.SingletonSupplier;

/**
 * Checks the locked {@code @Scheduled} methods, and gives each call of a cron job by the scheduler its {@link Tick}. That
 * advice comes first, because the stack does not show the scheduler behind {@code @Async}.
 */
public final class ScheduledMethods implements BeanPostProcessor, SmartInitializingSingleton {
    private final LockedMethods methods;
    private final ConfigurableListableBeanFactory beans;
    private final DefaultRetry retry = new DefaultRetry();

    /** The jobs that wait for the scheduler's clock. To ask for the scheduler earlier could cause a circular reference. */
    private final List<SingletonSupplier<CronJob>> early = new CopyOnWriteArrayList<>();

    /** The classes of the beans that exist at startup, whose scheduled methods may call locked ones. */
    private final Set<Class<?>> types = ConcurrentHashMap.newKeySet();

    private volatile boolean started;

    public ScheduledMethods(LockedMethods methods, ConfigurableListableBeanFactory beans) {
        this.methods = methods;
        this.beans = beans;
    }

    /** Runs after the post-processors that add advice, which are ordered, and before the one that schedules the bean. */
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        Class<?> type = ClassUtils.getUserClass(AopProxyUtils.ultimateTargetClass(bean));
        if (!started) {
            types.add(type);
        }
        Advised proxy = LockInterceptor.proxyIn(bean);
        if (bean instanceof AopInfrastructureBean
                || (proxy == null && !methods.hasValidated(type))
                || !isScheduling()) {
            return bean;
        }
        for (Method method : LockAnnotations.methodsOf(type)) {
            JobSchedule schedule = new JobSchedule(method, beans);
            if (schedule.isDisabled()) {
                continue;
            }
            if (proxy == null) {
                throw LockedMethods.refusal(
                        method,
                        "Spring would schedule the bean " + name + " without its proxy, and so without the lock. That"
                                + " happens in a circular reference; inject the bean there with @Lazy");
            }
            prepare(methods.get(method, type), schedule, proxy, name);
        }
        return bean;
    }

    private boolean isScheduling() {
        return beans.getBeanNamesForType(ScheduledAnnotationBeanPostProcessor.class, false, false).length > 0;
    }

    private void prepare(LockedMethod job, JobSchedule schedule, Advised proxy, String bean) {
        boolean hasCron = !schedule.crons().isEmpty();
        if (!job.isExclusive() || !(hasCron || schedule.hasInterval())) {
            return;
        }
        if (!job.skipIfBusy() && !job.statesWait()) {
            throw LockedMethods.refusal(
                    job.method(),
                    "every instance would run this @Scheduled job, one after another. State which you mean: skipIfBusy ="
                            + " true with a cron schedule runs it once per tick, and waitUpTo = \"10s\" keeps a run on"
                            + " each instance");
        }
        MinimumHolds.checkJob(job, schedule);
        if (job.skipIfBusy() && hasCron) {
            SchedulerCalls.requireRecognized(job);
            SingletonSupplier<CronJob> ticks = SingletonSupplier.of(() -> start(job, schedule, bean));
            proxy.addAdvisor(0, new TickAdvisor(job, () -> ticks.obtain().take()));
            if (started) {
                ticks.obtain();
            } else {
                early.add(ticks);
            }
        }
    }

    @Override
    public void afterSingletonsInstantiated() {
        started = true;
        early.forEach(SingletonSupplier::obtain);
        early.clear();
        if (isScheduling()) {
            MinimumHolds.checkCallers(types, methods, beans);
        }
        types.clear();
    }

    /** A schedule without a zone has that of the scheduler's clock, which a later change of the default does not affect. */
    private CronJob start(LockedMethod job, JobSchedule schedule, String bean) {
        Clock clock = scheduler(schedule.resolve(schedule.crons().get(0).scheduler()))
                .map(TaskScheduler::getClock)
                .orElseGet(Clock::systemDefaultZone);
        List<Cron> crons = new ArrayList<>();
        for (Scheduled each : schedule.crons()) {
            String stated = schedule.resolve(each.zone());
            ZoneId zone = stated.isBlank()
                    ? clock.getZone()
                    : StringUtils.parseTimeZoneString(stated).toZoneId();
            crons.add(new Cron(bean, job.method().getName(), schedule.resolve(each.cron()), zone));
        }
        TickLog log = new TickLog(job);
        if (OptionalLibraries.MICROMETER) {
            TickMetrics.bind(log, bean + "." + job.method().getName(), beans);
        }
        return new CronJob(crons, clock, retry, log);
    }

    private Optional<TaskScheduler> scheduler(String stated) {
        return schedulerNamed(stated)
                .or(() -> Optional.ofNullable(
                        beans.getBeanProvider(TaskScheduler.class).getIfUnique()))
                .or(() -> schedulerNamed(TaskSchedulerRouter.DEFAULT_TASK_SCHEDULER_BEAN_NAME));
    }

    private Optional<TaskScheduler> schedulerNamed(String name) {
        return beans.containsBean(name) && beans.getBean(name) instanceof TaskScheduler scheduler
                ? Optional.of(scheduler)
                : Optional.empty();
    }

    @SuppressWarnings("serial")
    private static final class TickAdvisor extends StaticMethodMatcherPointcutAdvisor {
        private final Method job;

        TickAdvisor(LockedMethod job, Supplier<Tick> ticks) {
            super((MethodInterceptor) call -> proceed(job, ticks, (ProxyMethodInvocation) call));
            this.job = job.method();
        }

        private static @Nullable Object proceed(LockedMethod job, Supplier<Tick> ticks, ProxyMethodInvocation call)
                throws Throwable {
            if (!SchedulerCalls.isCalledByScheduler(job.method().getName())) {
                return call.proceed();
            }
            if (job.isReactive() && !KotlinDetector.isSuspendingFunction(job.method())) {
                // Spring calls this method only once, and subscribes at each tick.
                return ReactiveLocking.withTicks(job, Objects.requireNonNull(call.proceed()), ticks);
            }
            ticks.get().attachTo(call);
            return call.proceed();
        }

        @Override
        public boolean matches(Method method, Class<?> type) {
            return AopUtils.getMostSpecificMethod(method, type).equals(job);
        }
    }
}
