package dev.holdfast.lock.cli;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.cli.text.Text;
import dev.holdfast.lock.internal.hooks.Listing;
import dev.holdfast.lock.internal.hooks.Overview;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Formats locks and last runs as text and as JSON. */
final class ListingFormat {
    private ListingFormat() {}

    /** Returns the number of readers for a message, such as "2 readers". */
    static String readerCount(Listing lock) {
        return lock.readers()
                .map(all -> all.size() == 1 ? "1 reader" : all.size() + " readers")
                .orElse("1 or more readers");
    }

    /** Formats each holder, its label and time if it has them, and the waiters, one line each. */
    static List<String> lines(Listing lock) {
        List<String> lines = new ArrayList<>();
        if (lock.isShared() || lock.status().holder().isEmpty()) {
            lines.add("holder:  " + (lock.isShared() ? readerCount(lock) : "nobody"));
        }
        for (LockStatus.Holder holder : lock.holders()) {
            lines.add((lock.isShared() ? "reader:  " : "holder:  ") + text(holder));
            holder.label().ifPresent(label -> lines.add("label:   " + Text.printable(label)));
            holder.askedAt().ifPresent(time -> lines.add("asked:   " + time));
        }
        lines.add("waiters: " + lock.status().waiters().map(ListingFormat::text).orElse("not known to the servers"));
        return lines;
    }

    /** Formats a job's last run. The line has a key of its own, so that no script takes it for a holder. */
    static String line(Overview.Run run) {
        LockStatus.Holder holder = run.holder();
        return Text.printable(
                "last run: " + run.lock() + " by " + holder.label().orElse(holder.id())
                        + holder.askedAt().map(time -> " at " + time).orElse("") + ", mark " + run.mark());
    }

    private static String text(List<String> waiters) {
        return waiters.isEmpty() ? "none" : waiters.size() + ": " + Text.printable(String.join(", ", waiters));
    }

    private static String text(LockStatus.Holder holder) {
        StringBuilder text = new StringBuilder(Text.printable(holder.id()));
        holder.token().ifPresent(token -> text.append(", token ").append(token));
        holder.remaining()
                .ifPresent(left -> text.append(", for ").append(Text.of(left)).append(" more unless renewed"));
        return text.toString();
    }

    /** Formats the result of {@link Overview#toMap()}, or a part of it, as one line. */
    static String json(@Nullable Object value) {
        if (value instanceof Map<?, ?> map) {
            return map.entrySet().stream()
                    .map(entry -> json(entry.getKey()) + ": " + json(entry.getValue()))
                    .collect(Collectors.joining(", ", "{", "}"));
        }
        if (value instanceof List<?> list) {
            return list.stream().map(ListingFormat::json).collect(Collectors.joining(", ", "[", "]"));
        }
        return value instanceof String text ? quote(text) : String.valueOf(value);
    }

    /** Escapes everything but printable ASCII, so that a name cannot control the terminal. */
    private static String quote(String text) {
        return text.chars()
                .mapToObj(c ->
                        c < ' ' || c > '~' || c == '"' || c == '\\' ? "\\u%04x".formatted(c) : Character.toString(c))
                .collect(Collectors.joining("", "\"", "\""));
    }
}
