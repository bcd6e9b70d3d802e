package dev.holdfast.lock.tck.internal.nemesis;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;

import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.fault.NodeLoss;
import dev.holdfast.lock.tck.internal.fault.NodePartition;
import dev.holdfast.lock.tck.internal.fault.NodePause;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.nemesis.NemesisSchedule.Step;
import dev.holdfast.lock.tck.internal.report.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Starts and ends the faults of a {@link NemesisSchedule} at their scheduled times. */
final class FaultInjector {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

    private final CheckContext ctx;

    private final List<ServerNode> nodes;
    private final List<ReopenableClient> clients;
    private final List<String> locks;
    private final boolean keepFirstClient;
    private final Map<NemesisSchedule.Kind, Integer> injected = new EnumMap<>(NemesisSchedule.Kind.class);
    private final Set<NemesisSchedule.Kind> unsupported = EnumSet.noneOf(NemesisSchedule.Kind.class);
    private final AtomicReference<@Nullable Injection> serverFault = new AtomicReference<>();

    /** The start or the end of a scheduled fault. */
    private record Transition(Duration at, Step step, boolean begins) {}

    FaultInjector(
            CheckContext ctx,
            List<ServerNode> nodes,
            List<ReopenableClient> clients,
            List<String> locks,
            boolean keepFirstClient) {
        this.ctx = ctx;

        this.nodes = nodes;
        this.clients = clients;
        this.locks = locks;
        this.keepFirstClient = keepFirstClient;
    }

    /** Executes the schedule until the run has failed, heals everything, and returns the number of faults injected. */
    int run(List<Step> steps, Duration length, List<Runnable> interrupters, BooleanSupplier failed) throws Exception {
        int before = injected();
        List<Transition> transitions = new ArrayList<>();
        for (Step step : steps) {
            transitions.add(new Transition(step.at(), step, true));
            transitions.add(new Transition(step.at().plus(step.duration()), step, false));
        }
        transitions.sort(Comparator.comparing(Transition::at));
        long from = ctx.now();
        long lag = 0;
        for (Transition transition : transitions) {
            long at = from + transition.at().toNanos() + lag;
            while (at - ctx.now() > 0 && !failed.getAsBoolean()) {
                ctx.sleep(Duration.ofNanos(Math.min(at - ctx.now(), POLL_INTERVAL.toNanos())));
            }
            if (ctx.since(from).compareTo(length) > 0 || failed.getAsBoolean()) {
                break;
            }
            if (!unsupported.contains(transition.step().kind())) {
                execute(transition, interrupters);
            }
            // A slow injection postpones the remaining ones, so that faults keep their planned spacing.
            lag = Math.max(lag, ctx.now() - from - transition.at().toNanos());
        }
        for (ReopenableClient client : clients) {
            healRoute(client);
        }
        healServers();
        return injected() - before;
    }

    private int injected() {
        return injected.values().stream().mapToInt(Integer::intValue).sum();
    }

    /** Returns the scheduled faults for which the harness had no hook. */
    Set<NemesisSchedule.Kind> unsupported() {
        return unsupported;
    }

    void reopenClients() throws InterruptedException {
        for (ReopenableClient client : clients) {
            ctx.timing().waitUntil("the client can be reopened", ctx.harness().recovery(), client::reopen);
        }
    }

    private void execute(Transition transition, List<Runnable> interrupters) throws Exception {
        Step step = transition.step();
        try {
            if (transition.begins()) {
                if (begin(step, interrupters)) {
                    injected.merge(step.kind(), 1, Integer::sum);
                }
            } else {
                end(step);
            }
        } catch (MissingHook e) {
            unsupported.add(step.kind());
            ctx.log("cannot be injected: " + step.kind() + ": " + e.getMessage());
        }
    }

    private boolean begin(Step step, List<Runnable> interrupters) throws Exception {
        ReopenableClient client = clients.get(step.target() % clients.size());
        TestClient testClient = client.testClient();
        List<ServerNode> targetNodes = step.nodes().stream().map(nodes::get).toList();
        if (step.kind().affectsServers() && !injected.containsKey(step.kind())) {
            // The schedule has only claimed faults, but a provider whose tokens are merely unique claims nothing for
            // them.
            step.kind().requiredClaims().forEach(ctx.history()::beginFault);
        }
        switch (step.kind()) {
            case CONNECTION_RESET -> testClient.resetConnections();
            case CLIENT_PARTITION -> testClient.partition();
            case LATENCY -> testClient.addLatency(ctx.operationTimeout().dividedBy(10));
            case LOST_REPLY -> testClient.dropNextReply();
            case LATE_REQUEST -> testClient.delayNextRequest();
            case RESTART, NODE_LOSS -> injectServerFault(new NodeLoss(ctx.clock(), targetNodes));
            case PAUSE, PAUSED_MINORITY -> injectServerFault(new NodePause(ctx.clock(), targetNodes));
            case NODE_PARTITION -> injectServerFault(new NodePartition(targetNodes));
            case REVOCATION -> {
                return revoke(locks.get(step.target() % locks.size()));
            }
            case INTERRUPT ->
                interrupters.get(step.target() % interrupters.size()).run();
            case REOPEN -> {
                if (keepFirstClient && client == clients.get(0)) {
                    return false;
                }
                client.close();
            }
        }
        return true;
    }

    private void end(Step step) throws Exception {
        ReopenableClient client = clients.get(step.target() % clients.size());
        switch (step.kind()) {
            case CONNECTION_RESET, CLIENT_PARTITION, LATENCY, LOST_REPLY, LATE_REQUEST -> healRoute(client);
            case RESTART, NODE_LOSS, PAUSE, PAUSED_MINORITY, NODE_PARTITION -> healServers();
            default -> {}
        }
        for (ReopenableClient each : clients) {
            each.reopen();
        }
    }

    private void healRoute(ReopenableClient client) {
        Route route = client.testClient().route();
        try {
            route.deliver();
        } catch (MissingHook e) {
            // Without this hook, no request was delayed.
        }
        route.mend();
        ctx.events().add(client.testClient().toString(), Event.Kind.MENDED, "has its route healed");
    }

    private void injectServerFault(Injection injection) throws Exception {
        serverFault.set(injection);
        try {
            injection.strike(() -> injection);
            assertConclusive(
                    injection.hasStruck(), "not injected: the servers show nothing of the fault: %s", injection.name());
        } catch (MissingHook e) {
            // The fault may be in effect although the hook that verifies it is missing.
            serverFault.set(null);
            injection.heal();
            throw e;
        }
        ctx.events().fault(injection.name());
    }

    void healServers() throws Exception {
        Injection injection = serverFault.getAndSet(null);
        if (injection != null) {
            injection.heal();
            ctx.events().healed(injection.name() + ": healed");
        }
    }

    /** Revokes the lock, and returns whether it was held. */
    private boolean revoke(String name) throws Exception {
        try {
            ctx.servers().revoke(name);
            return true;
        } catch (IllegalStateException | AssertionError e) {
            ctx.log(name + " is not held, so it cannot be revoked");
            return false;
        }
    }

    @Override
    public String toString() {
        return "faults " + injected + (unsupported.isEmpty() ? "" : ", without a hook " + unsupported);
    }
}
