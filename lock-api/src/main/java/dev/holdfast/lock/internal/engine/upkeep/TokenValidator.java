package dev.holdfast.lock.internal.engine.upkeep;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.support.NameHashing;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Detects a server that lost data (rule F5). Where fencing tokens are ordered, a grant must carry a higher token than
 * all that the client had received before it sent the request. This class is thread-safe.
 */
public final class TokenValidator {
    /** Bounds the memory for a backend with one counter per lock name, at about 200 kB. */
    static final int REMEMBERED_NAMES = 1024;

    private final LockBackend backend;
    private final Map<Integer, Series> sharedSeries = new ConcurrentHashMap<>();

    /** In access order, and guarded by itself. The keys are hashes, so that long names use no more memory. */
    private final Map<String, Series> seriesByName = new LinkedHashMap<>(16, 0.75f, true);

    /** One increasing sequence of tokens. */
    private static final class Series {
        final AtomicLong highest = new AtomicLong();

        /** Identifies the lock of the latest grant; it only selects a hint in a message. */
        volatile int latestNameHash;
    }

    public TokenValidator(LockBackend backend) {
        this.backend = backend;
    }

    /** Returns the highest token received in this lock's series, or zero. */
    public long highestSeen(String name) {
        return series(name).highest.get();
    }

    /**
     * Checks and records the token of a grant. With durable fencing, every low token is refused. With ordered fencing,
     * data loss is expected: the token is refused, but the client accepts the new series from then on.
     *
     * @param floor the result of {@link #highestSeen} before the request was sent
     * @throws LockRefusedException if the token is too low
     */
    public void validate(String name, OptionalLong grantedToken, long floor) {
        if (grantedToken.isEmpty()) {
            return;
        }
        long token = grantedToken.getAsLong();
        Series series = series(name);
        Fencing fencing = backend.observed().effective().fencing();
        if (token <= floor && fencing.compareTo(Fencing.ORDERED) >= 0) {
            boolean durable = fencing == Fencing.DURABLE;
            if (!durable) {
                series.highest.set(token);
            }
            throw dataLoss(name, token, floor, durable, series.latestNameHash != name.hashCode());
        }
        series.highest.accumulateAndGet(token, Math::max);
        series.latestNameHash = name.hashCode();
    }

    private static LockRefusedException dataLoss(
            String name, long token, long floor, boolean durable, boolean afterAnotherLock) {
        String remedy = durable
                ? "Raise the server's token counter, or make sure that no resource has stored a higher token and open a new client"
                : "Resources that have stored a higher token will reject the new tokens; this client accepts them from now on";
        String hint = afterAnotherLock
                ? ". (For provider authors: a backend with one counter per lock name must override tokenCounterPerName().)"
                : "";
        return new LockRefusedException(
                "Lock " + Names.quoted(name) + " was granted with token " + token + ", but this client has seen "
                        + floor + ": the server lost data. The grant is being released. " + remedy
                        + ". If a test empties or drops the database, spare holdfast_* or open a new client afterwards"
                        + hint,
                null);
    }

    private Series series(String name) {
        if (!backend.tokenCounterPerName()) {
            return sharedSeries.computeIfAbsent(backend.tokenSeries(name), number -> new Series());
        }
        String key = NameHashing.sha256Hex(name);
        synchronized (seriesByName) {
            Series series = seriesByName.computeIfAbsent(key, hash -> new Series());
            if (seriesByName.size() > REMEMBERED_NAMES) {
                seriesByName.remove(seriesByName.keySet().iterator().next());
            }
            return series;
        }
    }
}
