package dev.holdfast.lock.cli;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.cli.text.Text;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The status of a lock together with its readers.
 *
 * @param readers all readers, by token. The list is unknown if the status has only a hash of the lock's name, or if the
 *     last reader left between the two requests
 */
record Listing(LockStatus status, Optional<List<LockStatus.Holder>> readers) {
    /** Inspects a lock. Returns empty if the backend cannot do that. */
    static Optional<Listing> inspect(LockClient locks, String name) throws InterruptedException {
        Optional<LockStatus> status = locks.inspect(name);
        return status.isEmpty() ? Optional.empty() : Optional.of(of(locks, status.get()));
    }

    /** Asks the servers for the readers, if the status shows one. */
    static Listing of(LockClient locks, LockStatus status) throws InterruptedException {
        if (status.holder().filter(LockStatus.Holder::isShared).isEmpty()) {
            return new Listing(status, Optional.of(List.of()));
        }
        List<LockStatus.Holder> readers = locks.sharedHolders(status.name());
        return readers.isEmpty()
                ? new Listing(status, Optional.empty())
                : new Listing(
                        new LockStatus(status.name(), Optional.of(readers.get(0)), status.waiters()),
                        Optional.of(readers));
    }

    boolean isShared() {
        return status.holder().filter(LockStatus.Holder::isShared).isPresent();
    }

    /** Returns the exclusive holder, or the readers as far as they are known. */
    List<LockStatus.Holder> holders() {
        return readers.filter(all -> !all.isEmpty())
                .orElseGet(() -> status.holder().stream().toList());
    }

    /** Returns the number of readers for a message, such as "2 readers". */
    String readerCount() {
        return readers.map(all -> all.size() == 1 ? "1 reader" : all.size() + " readers")
                .orElse("1 or more readers");
    }

    /** Formats each holder, its label if it has one, and the waiters, one line each. */
    List<String> lines() {
        List<String> lines = new ArrayList<>();
        if (isShared() || status.holder().isEmpty()) {
            lines.add("holder:  " + (isShared() ? readerCount() : "nobody"));
        }
        for (LockStatus.Holder holder : holders()) {
            lines.add((isShared() ? "reader:  " : "holder:  ") + text(holder));
            holder.label().ifPresent(label -> lines.add("label:   " + Text.printable(label)));
        }
        lines.add("waiters: " + status.waiters().map(Listing::text).orElse("not known to the servers"));
        return lines;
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
}
