package dev.holdfast.lock.redis.client;

import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What INFO tells of a server's evictions. Redis does not say which keys it has evicted, so each could be a held lock.
 *
 * @param info the INFO fields; empty if the server refused the command
 */
public record Evictions(Map<String, String> info) {
    private static final String CONSEQUENCE = ", so it may have dropped held locks; use a server with free memory and"
            + " maxmemory-policy noeviction (if that is another server, stop all clients first)";

    /** The finding and remedy for a count that has risen. */
    public static final String EVICTING = "the server is full and evicts keys" + CONSEQUENCE;

    /** Returns the number of evicted keys, or 0 if the server does not report it. */
    public long count() {
        return number("evicted_keys");
    }

    /** Returns whether the server reports a memory limit, and a policy that evicts keys at that limit. */
    public boolean arePossible() {
        return number("maxmemory") > 0
                && !info.getOrDefault("maxmemory_policy", "noeviction").equals("noeviction");
    }

    /**
     * Returns the sign of a recent eviction with its remedy, or empty if there is none.
     *
     * @param previous the client's previous reading at this address, or null
     */
    public Optional<String> signSince(@Nullable Evictions previous) {
        if (previous != null && Objects.equals(previous.info.get("run_id"), info.get("run_id"))) {
            // CONFIG RESETSTAT lowers the count.
            return Optional.of(EVICTING).filter(sign -> count() > 0 && count() != previous.count());
        }
        // One reading does not show when the evictions happened.
        boolean full = arePossible() && number("used_memory") > number("maxmemory") / 10 * 9;
        return Optional.of("the server has evicted keys and is over 90% full" + CONSEQUENCE)
                .filter(sign -> count() > 0 && full);
    }

    private long number(String field) {
        String text = info.getOrDefault(field, "");
        return text.matches("\\d{1,18}") ? Long.parseLong(text) : 0;
    }
}
