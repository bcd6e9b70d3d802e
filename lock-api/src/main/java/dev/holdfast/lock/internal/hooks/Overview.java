package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.LockStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.regex.Matcher;
import org.jspecify.annotations.Nullable;

/**
 * The locks and jobs that {@code holdfast list} and the Actuator endpoint show.
 *
 * @param lastRuns the newest {@link Mark} of each job, or empty if the namespace was not listed
 */
public record Overview(List<Listing> locks, Optional<List<Run>> lastRuns) {
    /** A run of a job under the named lock. The holder of its mark is the instance that took the tick. */
    public record Run(String lock, String mark, LockStatus.Holder holder) {}

    /** Before format 8, a mark has no time. A later one then expires later or, without an expiry, has a higher token. */
    private static final Comparator<LockStatus.Holder> OLDEST_FIRST = Comparator.comparing(
                    (LockStatus.Holder holder) -> holder.askedAt().orElse(Instant.MIN))
            .thenComparing(holder -> holder.remaining().orElse(Duration.ZERO))
            .thenComparingLong(holder -> holder.token().orElse(0));

    /** Takes all held locks of a namespace, and shows the marks among them as last runs only. */
    public static Overview ofAll(List<LockStatus> held, Listing.ReaderQuery readers) throws InterruptedException {
        List<Listing> locks = new ArrayList<>();
        for (LockStatus status : held) {
            if (!Mark.NAME.matcher(status.name()).matches()) {
                locks.add(Listing.of(status, readers));
            }
        }
        return new Overview(locks, Optional.of(newestMarks(held)));
    }

    /** Shows only these locks, which saves the cost of listing the namespace. */
    public static Overview of(List<Listing> locks) {
        return new Overview(locks, Optional.empty());
    }

    private static List<Run> newestMarks(List<LockStatus> held) {
        BinaryOperator<Run> newer = BinaryOperator.maxBy(Comparator.comparing(Run::holder, OLDEST_FIRST));
        Map<String, Instant> heldSince = new HashMap<>();
        for (LockStatus status : held) {
            status.holder().flatMap(LockStatus.Holder::askedAt).ifPresent(time -> heldSince.put(status.name(), time));
        }
        Map<String, Run> byJob = new TreeMap<>();
        for (LockStatus status : held) {
            Matcher mark = Mark.NAME.matcher(status.name());
            if (mark.matches() && status.holder().isPresent()) {
                Run run = new Run(
                        mark.group("lock"), status.name(), status.holder().get());
                // A call asks for its mark first, so behind an earlier holder of the job's lock it has not begun.
                Instant asked = run.holder().askedAt().orElse(Instant.MIN);
                if (!heldSince.getOrDefault(run.lock(), Instant.MAX).isBefore(asked)) {
                    byJob.merge(mark.group("job"), run, newer);
                }
            }
        }
        return List.copyOf(byJob.values());
    }

    /** Returns the documented JSON as maps, lists, strings, numbers and booleans. An unknown value is null. */
    public Map<String, @Nullable Object> toMap() {
        Map<String, @Nullable Object> map = new LinkedHashMap<>();
        map.put("locks", locks.stream().map(Overview::toMap).toList());
        map.put(
                "lastRuns",
                lastRuns.map(all -> all.stream().map(Overview::toMap).toList()).orElse(null));
        return map;
    }

    private static Map<String, @Nullable Object> toMap(Listing lock) {
        Map<String, @Nullable Object> map = new LinkedHashMap<>();
        map.put("name", lock.status().name());
        map.put("holder", lock.status().holder().map(Overview::toMap).orElse(null));
        map.put("waiters", lock.status().waiters().orElse(null));
        map.put(
                "readers",
                lock.readers()
                        .map(all -> all.stream().map(Overview::toMap).toList())
                        .orElse(null));
        return map;
    }

    private static Map<String, @Nullable Object> toMap(LockStatus.Holder holder) {
        Map<String, @Nullable Object> map = new LinkedHashMap<>();
        map.put("id", holder.id());
        map.put("label", holder.label().orElse(null));
        map.put("token", holder.token().isPresent() ? holder.token().getAsLong() : null);
        map.put("remainingMillis", holder.remaining().map(Duration::toMillis).orElse(null));
        map.put("shared", holder.isShared());
        map.put("askedAt", holder.askedAt().map(Instant::toString).orElse(null));
        return map;
    }

    private static Map<String, @Nullable Object> toMap(Run run) {
        Map<String, @Nullable Object> map = new LinkedHashMap<>();
        map.put("lock", run.lock());
        map.put("label", run.holder().label().orElse(null));
        map.put("askedAt", run.holder().askedAt().map(Instant::toString).orElse(null));
        map.put("mark", run.mark());
        return map;
    }
}
