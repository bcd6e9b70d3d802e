package dev.holdfast.lock.tck.internal.report;

import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.history.Evidence;
import dev.holdfast.lock.tck.internal.history.LeaseRecord;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The facts that a maintainer needs to understand and repeat a failure.
 *
 * @param lock the lock that the failure concerns, or null if it concerns no single lock
 * @param events the events of that lock
 * @param heldRequests descriptions of the requests that were held back, without secrets
 * @param command the shell command that repeats the check; empty if it is unknown
 */
public record BugReport(
        Failure failure,
        @Nullable String lock,
        List<Event> events,
        List<String> heldRequests,
        Map<String, String> versions,
        String command) {
    /**
     * Builds the report from all events of the check.
     *
     * @param heldRequests the descriptions of each client's held requests, by client name
     */
    public static BugReport of(
            Failure failure,
            List<Event> all,
            Map<String, List<String>> heldRequests,
            Map<String, String> versions,
            String command) {
        Optional<Evidence> evidence = failure.evidence();
        String lock = evidence.map(found -> found.lock().name())
                .or(() -> LockEvents.namedIn(failure.result().finding().observation()))
                .orElse(null);
        Set<String> delayed = lock == null ? Set.of() : failure.trials().delayedClients(lock);
        List<Event> ofLock = lock == null ? all : LockEvents.of(lock, all, delayed);
        List<Event> events =
                evidence.map(found -> LockEvents.around(found, ofLock)).orElseGet(() -> LockEvents.latest(ofLock));
        Set<String> clients =
                delayed.isEmpty() ? ofLock.stream().map(Event::source).collect(Collectors.toSet()) : delayed;
        List<String> held = clients.stream()
                .sorted()
                .flatMap(client ->
                        heldRequests.getOrDefault(client, List.of()).stream().map(text -> client + ": " + text))
                .toList();
        return new BugReport(failure, lock, List.copyOf(events), held, versions, command);
    }

    /** Returns the strongest evidence. The history stops before the cleanup, so the events supply the later ends. */
    Optional<Evidence> evidence() {
        return failure.evidence()
                .map(found -> new Evidence(found.kind(), ended(found.first()), ended(found.second()), found.waiver()));
    }

    private LeaseRecord ended(LeaseRecord lease) {
        return events.stream()
                .filter(event -> lease.end() == null && event.lease().equals(lease.id()))
                .filter(event -> event.kind() == Event.Kind.LOST)
                .findFirst()
                .map(loss -> lease.endedBy(new LeaseRecord.End(loss.at(), "lost at the end of the check")))
                .orElse(lease);
    }

    /** Returns the heading. The title alone states the required behaviour, and would read like a pass. */
    String title() {
        return (failure.result().isTimeout() ? "Timed out: " : "Failed: ")
                + failure.check().title();
    }

    String observation() {
        return failure.result().finding().observation();
    }

    List<String> rules() {
        return failure.result().finding().rules();
    }

    /** Returns the condition of the evidence, or else of the failure's lock. */
    Condition condition() {
        return lock == null || failure.evidence().isPresent()
                ? failure.condition()
                : failure.trials().of(lock).orElse(failure.condition());
    }

    static String describe(Map<String, String> versions) {
        return versions.entrySet().stream()
                .map(version -> version.getKey() + ": " + version.getValue())
                .collect(Collectors.joining("; "));
    }

    /** Describes a lease from its grant to its end. */
    static String describe(Evidence evidence, LeaseRecord lease) {
        LeaseRecord.End end = lease.end();
        return "%s%s: granted at %s, %s, %s"
                .formatted(
                        evidence.nameOf(lease),
                        lease.token().isPresent() ? ", token " + lease.token().getAsLong() : "",
                        millis(lease.grantedAt()),
                        lease.wasValid()
                                ? "valid until at least " + millis(lease.validUntil())
                                : "no longer valid then",
                        end == null
                                ? "not released before the check ended"
                                : "ended at " + millis(end.at()) + " (" + end.how() + ")");
    }

    /** Describes the time in which both leases were valid; empty if the evidence has none. */
    static Optional<String> overlap(Evidence evidence) {
        long from = evidence.second().grantedAt();
        return evidence.kind() == Evidence.Kind.TWO_HOLDERS
                ? Optional.of("overlap: from " + millis(from) + " to at least "
                        + millis(from + evidence.overlap().toNanos()))
                : Optional.empty();
    }

    static String millis(long nanos) {
        return String.format(Locale.ROOT, "%.3f ms", nanos / 1e6);
    }

    /** Renders the report for the console and for JUnit. */
    @Override
    public String toString() {
        StringBuilder out = new StringBuilder("[" + failure.label() + "] " + title() + "\n");
        evidence().ifPresent(evidence -> {
            out.append("  evidence: ").append(evidence).append('\n');
            out.append(describe(evidence, evidence.first()).indent(4))
                    .append(describe(evidence, evidence.second()).indent(4));
            overlap(evidence).ifPresent(overlap -> out.append(overlap.indent(4)));
            failure.result().evidence().stream()
                    .filter(other -> other.property() != evidence.property())
                    .findFirst()
                    .ifPresent(other -> out.append("  evidence: ").append(other).append('\n'));
        });
        out.append(observation().isEmpty() ? "" : "  observed: " + observation() + "\n");
        out.append("  condition: ").append(condition().label()).append('\n');
        section(out, "held back", heldRequests);
        section(out, "rules", rules());
        section(out, "events", events);
        out.append("  versions: ").append(describe(versions)).append('\n');
        return out.append(command.isEmpty() ? "" : "  repeat: " + command + "\n")
                .toString();
    }

    private static void section(StringBuilder out, String heading, List<?> lines) {
        if (!lines.isEmpty()) {
            out.append("  ").append(heading).append(":\n");
            lines.forEach(line -> out.append(line.toString().indent(4)));
        }
    }

    Map<String, Object> asMap() {
        Map<String, Object> map = new LinkedHashMap<>();
        map.put("condition", condition());
        if (lock != null) {
            map.put("lock", lock);
        }
        evidence().ifPresent(evidence -> {
            map.put("evidence", evidence.kind());
            map.put("leases", List.of(asMap(evidence.first()), asMap(evidence.second())));
            map.put("overlapMs", toMillis(evidence.overlap().toNanos()));
        });
        map.put("heldRequests", heldRequests);
        map.put("events", events.stream().map(Event::asMap).toList());
        map.put("repeat", command);
        return map;
    }

    private static Map<String, Object> asMap(LeaseRecord lease) {
        Map<String, Object> map = new LinkedHashMap<>();
        map.put("who", lease.holder());
        lease.token().ifPresent(token -> map.put("token", token));
        map.put("grantedMs", toMillis(lease.grantedAt()));
        map.put("validUntilMs", toMillis(lease.validUntil()));
        LeaseRecord.End end = lease.end();
        if (end != null) {
            map.put("endedMs", toMillis(end.at()));
            map.put("end", end.how());
        }
        return map;
    }

    private static double toMillis(long nanos) {
        return Math.round(nanos / 1e3) / 1e3;
    }
}
