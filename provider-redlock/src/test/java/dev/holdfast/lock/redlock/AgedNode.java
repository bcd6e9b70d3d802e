package dev.holdfast.lock.redlock;

import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Jedis;

/**
 * A node whose uptime exceeds max-lease after every start, so that the restart guard lets it vote. The node either moves
 * its server's clock forward or waits.
 */
final class AgedNode implements ServerNode {
    /** Longer than the max-lease of these tests. */
    private static final Duration STEP = Duration.ofSeconds(110);

    private final Node node;
    private final @Nullable Duration awaitedMaxLease;
    private Duration ahead = Duration.ZERO;

    private AgedNode(Node node, @Nullable Duration awaitedMaxLease) {
        this.node = node;
        this.awaitedMaxLease = awaitedMaxLease;
        passGuard();
    }

    static AgedNode byClock(Node node) {
        return new AgedNode(node, null);
    }

    static AgedNode byWaiting(Node node, Duration maxLease) {
        return new AgedNode(node, maxLease);
    }

    private void passGuard() {
        if (awaitedMaxLease == null) {
            age();
            return;
        }
        try (Jedis admin = RedlockHarness.admin(node.published())) {
            Wait.until("the uptime exceeds max-lease", () -> uptimeSeconds(admin) > awaitedMaxLease.toSeconds());
        } catch (Exception e) {
            throw new IllegalStateException("Cannot read the uptime of " + node.name(), e);
        }
    }

    private static long uptimeSeconds(Jedis admin) {
        return Long.parseLong(admin.info("server").replaceFirst("(?s).*uptime_in_seconds:(\\d+).*", "$1"));
    }

    /** Adds more than max-lease to the server's uptime. */
    void age() {
        try {
            node.shiftClock(ahead.plus(STEP));
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot shift the clock of " + node.name(), e);
        }
        ahead = ahead.plus(STEP);
    }

    @Override
    public String name() {
        return node.name();
    }

    @Override
    public boolean answers() {
        return node.answers();
    }

    @Override
    public void kill() {
        node.kill();
    }

    @Override
    public void restart() {
        node.restart();
        passGuard();
    }

    @Override
    public void restartEmpty() {
        node.restartEmpty();
        if (awaitedMaxLease != null) {
            passGuard();
            return;
        }
        // The process must start after its predecessor by their clocks, or it looks like one that took over the
        // address.
        age();
        node.kill();
        restart();
    }

    @Override
    public void pause() {
        node.pause();
    }

    @Override
    public void resume() {
        node.resume();
    }

    @Override
    public void isolate() {
        node.isolate();
    }

    @Override
    public void rejoin() {
        node.rejoin();
    }

    @Override
    public boolean isIsolated() {
        return node.isIsolated();
    }

    @Override
    public void losePower() throws IOException {
        node.losePower();
    }

    @Override
    public boolean hasLostUnsynced() throws IOException {
        return node.hasLostUnsynced();
    }

    @Override
    public void backUp() throws IOException {
        node.backUp();
    }

    @Override
    public void restoreBackup() throws IOException {
        node.restoreBackup();
    }

    @Override
    public void shiftClock(Duration shift) throws IOException {
        node.shiftClock(ahead.plus(shift));
    }

    @Override
    public Duration clockShift() throws IOException {
        return node.clockShift().minus(ahead);
    }
}
