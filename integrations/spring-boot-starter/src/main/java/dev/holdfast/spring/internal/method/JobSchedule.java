package dev.holdfast.spring.internal.method;

import java.lang.reflect.Method;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.beans.factory.config.EmbeddedValueResolver;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.Schedules;
import org.springframework.scheduling.support.CronExpression;

/** The {@code @Scheduled} annotations of one method. */
public final class JobSchedule {
    /** How many of a cron schedule's next ticks are searched for its shortest interval. */
    private static final int SAMPLED_TICKS = 100;

    private final Set<Scheduled> annotations;
    private final EmbeddedValueResolver resolver;

    public JobSchedule(Method method, ConfigurableBeanFactory beans) {
        annotations = AnnotatedElementUtils.getMergedRepeatableAnnotations(method, Scheduled.class, Schedules.class);
        resolver = new EmbeddedValueResolver(beans);
    }

    /** Returns whether Spring never calls the method, which may have no such annotation. */
    public boolean isDisabled() {
        return !hasInterval()
                && annotations.stream().allMatch(each -> resolve(each.cron()).equals(Scheduled.CRON_DISABLED));
    }

    public List<Scheduled> crons() {
        return annotations.stream()
                .filter(each -> CronExpression.isValidExpression(resolve(each.cron())))
                .toList();
    }

    /** Returns whether the method has a {@code fixedRate} or a {@code fixedDelay}. */
    public boolean hasInterval() {
        return annotations.stream().flatMap(this::intervalTexts).findAny().isPresent();
    }

    /** Returns the shortest time between two calls of one schedule, or empty if the method does not repeat. */
    Optional<Duration> shortestInterval() {
        return Stream.concat(
                        annotations.stream().flatMap(this::intervals),
                        crons().stream().flatMap(this::cronIntervals))
                .min(Comparator.naturalOrder());
    }

    private Stream<String> intervalTexts(Scheduled schedule) {
        return Stream.concat(
                Stream.of(schedule.fixedRate(), schedule.fixedDelay())
                        .filter(number -> number >= 0)
                        .map(String::valueOf),
                Stream.of(schedule.fixedRateString(), schedule.fixedDelayString())
                        .map(this::resolve)
                        .filter(text -> !text.isBlank()));
    }

    private Stream<Duration> intervals(Scheduled schedule) {
        return intervalTexts(schedule)
                .map(text -> text.matches("-?\\d+")
                        ? Duration.of(Long.parseLong(text), schedule.timeUnit().toChronoUnit())
                        : AnnotationParser.parseDuration(text.replace(" ", "")));
    }

    private Stream<Duration> cronIntervals(Scheduled schedule) {
        CronExpression cron = CronExpression.parse(resolve(schedule.cron()));
        List<LocalDateTime> ticks = Stream.iterate(
                        cron.next(LocalDateTime.now(ZoneOffset.UTC)), Objects::nonNull, cron::next)
                .limit(SAMPLED_TICKS)
                .toList();
        return IntStream.range(1, ticks.size()).mapToObj(i -> Duration.between(ticks.get(i - 1), ticks.get(i)));
    }

    /** Resolves the placeholders and expressions of an attribute. */
    public String resolve(String text) {
        return Objects.requireNonNullElse(resolver.resolveStringValue(text), "");
    }
}
