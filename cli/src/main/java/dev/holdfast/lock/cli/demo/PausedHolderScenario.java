package dev.holdfast.lock.cli.demo;

import dev.holdfast.lock.FencedResource;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.StaleTokenException;
import dev.holdfast.lock.cli.text.Text;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The demo's second part: a holder is paused past its lease and writes late, with and without fencing. */
final class PausedHolderScenario {
    private static final Duration SHORT_LEASE = Duration.ofMillis(500);
    private static final int INITIAL_STOCK = 10;

    private final DemoEnvironment environment;
    private final DemoReport report;
    private long startedAt;
    private int stock;

    PausedHolderScenario(DemoEnvironment environment, DemoReport report) {
        this.environment = environment;
        this.report = report;
    }

    void run(DemoClient a, DemoClient b) throws InterruptedException {
        report.print("");
        report.print("2. The paused holder: A is paused past its lease, B gets the lock, A writes late");
        if (environment.hasFencing()) {
            report.print("   a) with fencing: the stock refuses a token older than the newest it has seen");
            play(a, b, FencedResource.inMemory("stock"));
            report.print("   b) without fencing");
        } else {
            report.print("   this backend has no fencing tokens, so the stock cannot recognize A's write as late");
        }
        play(a, b, null);
    }

    private void play(DemoClient a, DemoClient b, @Nullable FencedResource fence) throws InterruptedException {
        String lock = environment.lockName(fence == null ? "stock" : "stock-fenced");
        boolean showLease = fence != null || !environment.hasFencing();
        // A paused holder blocks others until its lease ends or, on session-based backends, until its session does.
        LockGuarantees guarantees = environment.client().guarantees();
        Duration blockedFor = guarantees.hold() == HoldModel.LEASE ? SHORT_LEASE : guarantees.orphanBound();
        Duration wait = blockedFor.multipliedBy(2).plusSeconds(10);
        startedAt = System.nanoTime();
        stock = INITIAL_STOCK;
        int writtenByA = INITIAL_STOCK - 1;
        int writtenByB = INITIAL_STOCK - 3;

        // A client that cannot really be paused would keep renewing, so it gets a fixed lease.
        DemoClient.Grant first = a.acquire(new DemoClient.Request(lock, SHORT_LEASE, a.canBePaused(), wait));
        String renewal = a.canBePaused() ? ", renewed" : "";
        step("A", "granted" + token(first) + ", lease " + Text.of(first.lease()) + renewal, lease(a, showLease));
        step("A", "reads " + stock + ", sells 1 ... paused: " + a.pause(), "");
        DemoClient.Grant second = b.acquire(new DemoClient.Request(lock, Duration.ofSeconds(30), true, wait));
        step("B", "granted" + token(second), lease(b, showLease));
        if (environment.hasFencing()) {
            report.check(second.token().orElse(0) > first.token().orElse(0), "B's token is not greater than A's");
        }
        step("B", "sells 3, writes " + writtenByB, apply(b.write(writtenByB), fence));
        step("A", "resumes: " + a.resume(), lease(a, showLease));
        report.check(a.leaseStatus().state() == LeaseState.LOST, "A's lease is not marked as lost");
        step("A", "writes " + writtenByA + " from its stale read", apply(a.write(writtenByA), fence));
        a.release();
        b.release();

        boolean refused = stock == writtenByB;
        if (fence != null) {
            report.print(
                    "      stock = %d: B's write stands%s",
                    stock, report.check(refused, "the late write was accepted"));
        } else {
            report.print("      stock = %d: B's write was overwritten, so three sold items are still listed", stock);
            report.check(!refused, "the unfenced resource refused a write");
        }
    }

    private String apply(DemoClient.Write write, @Nullable FencedResource fence) {
        if (fence == null) {
            stock = write.value();
            return "accepted unchecked";
        }
        try {
            fence.admit(write.token().orElseThrow(), write.ownerId(), () -> stock = write.value());
            return "accepted";
        } catch (StaleTokenException e) {
            return "REFUSED: " + e.getMessage();
        }
    }

    private static String lease(DemoClient client, boolean show) throws InterruptedException {
        if (!show) {
            return "";
        }
        DemoClient.LeaseStatus status = client.leaseStatus();
        return "lease: "
                + switch (status.state()) {
                    case HELD -> "HELD, " + Text.of(status.remaining()) + " left";
                    case LOST -> "LOST, " + status.lossReason();
                    case RELEASED -> "RELEASED";
                };
    }

    private static String token(DemoClient.Grant grant) {
        return grant.token().isPresent() ? ", token " + grant.token().getAsLong() : "";
    }

    private void step(String client, String action, String result) {
        report.print("      %5.2f s  %s %-52s %s", (System.nanoTime() - startedAt) / 1e9, client, action, result);
    }
}
