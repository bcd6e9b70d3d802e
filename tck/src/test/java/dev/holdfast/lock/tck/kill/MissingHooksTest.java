package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.tck.Clock;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Verifies that a correct provider fails no check, and that its servers stay up, whichever optional hook is absent. */
@Tag("slow")
class MissingHooksTest {
    /** The checks that inject server faults. */
    private static final String SERVER_FAULTS =
            "G[145]_(?!under(Client|Connection|Reply|Late)).*|.*(ServerRestart|pausedServers).*";

    /** Hooks that end a fault. {@link #faultsThatCannotBeEndedAreNotInjected} covers their absence. */
    private static final Set<String> UNDO = Set.of("restart", "resume", "rejoin", "mend", "close");

    @TempDir
    Path reports = Path.of("");

    static Stream<String> nodeHooks() {
        return hooks(ServerNode.class);
    }

    static Stream<String> otherHooks() {
        return Stream.concat(
                hooks(Route.class),
                Stream.of("uri", "revoke", "wipe", "setLastToken", "leftovers", "isSeenToSync", "kill", "pause")
                        .map(name -> "Harness." + name));
    }

    private static Stream<String> hooks(Class<?> type) {
        return Arrays.stream(type.getMethods())
                .filter(method -> method.isDefault() && !UNDO.contains(method.getName()))
                // This method only describes a node for the report, and no check needs it.
                .filter(method -> !method.getName().equals("containerImage"))
                .map(method -> type.getSimpleName() + "." + method.getName())
                .distinct()
                .sorted();
    }

    @ParameterizedTest
    @MethodSource("nodeHooks")
    void serverFaultChecksPassWithout(String hook) {
        assertPassesWithout(hook, SERVER_FAULTS);
    }

    @Tag("full")
    @ParameterizedTest
    @MethodSource({"nodeHooks", "otherHooks"})
    void allChecksPassWithout(String hook) {
        // The two heap measurements are slow, and treat every hook as optional in one place.
        assertPassesWithout(hook, "(?!G7_|C8_idleLocksUseNoClient).*");
    }

    @Test
    void randomFaultsEndAnIsolationThatCannotBeVerified() {
        assertPassesWithout("ServerNode.isIsolated", "G6_.*");
    }

    @Test
    void faultsThatCannotBeEndedAreNotInjected() {
        QuorumCluster cluster = new QuorumCluster(3);
        Harness complete = cluster.harness(true, true);
        List<WithoutUndo> nodes = cluster.members.stream().map(WithoutUndo::new).toList();
        Harness harness = new Harness() {
            @Override
            public Route route() throws Exception {
                return complete.route();
            }

            @Override
            public Clock clock() {
                return complete.clock();
            }

            @Override
            public List<WithoutUndo> nodes() {
                return nodes;
            }
        };
        assertPasses(cluster, harness, SERVER_FAULTS + "|G6_.*");
    }

    private record WithoutUndo(QuorumCluster.Member member) implements ServerNode {
        @Override
        public String name() {
            return member.name();
        }

        @Override
        public boolean answers() {
            return member.answers();
        }

        @Override
        public void kill() {
            member.kill();
        }

        @Override
        public void pause() {
            member.pause();
        }

        @Override
        public void isolate() {
            member.isolate();
        }

        @Override
        public boolean isIsolated() {
            return member.isIsolated();
        }
    }

    private void assertPassesWithout(String hook, String checks) {
        QuorumCluster cluster = new QuorumCluster(3);
        assertPasses(cluster, new HookRemover(hook).wrap(Harness.class, cluster.harness(true, true)), checks);
    }

    private void assertPasses(QuorumCluster cluster, Harness harness, String checks) {
        Report report = DirectRun.of(harness, Catalog.all(Profile.QUICK), checks, reports);
        assertThat(report.failures())
                .extracting(failure -> failure.check().name() + ": "
                        + failure.result().detail().replaceFirst("(?s)events:.*", ""))
                .isEmpty();
        assertThat(report.count(CheckResult.Outcome.PASSED) + report.count(CheckResult.Outcome.SKIPPED))
                .isPositive();
        assertThat(cluster.members).allMatch(QuorumCluster.Member::isReachable);
    }

    /** Wraps a harness, its routes and its nodes, so that one of their methods throws {@link MissingHook}. */
    private static final class HookRemover {
        private final String hook;
        private final IdentityHashMap<Object, ServerNode> nodes = new IdentityHashMap<>();

        HookRemover(String hook) {
            this.hook = hook;
        }

        <T> T wrap(Class<T> type, T target) {
            return type.cast(Proxy.newProxyInstance(
                    type.getClassLoader(), new Class<?>[] {type}, (proxy, method, args) -> {
                        if (hook.equals(type.getSimpleName() + "." + method.getName())) {
                            throw new MissingHook(hook);
                        }
                        if (method.getName().equals("equals")) {
                            return proxy == args[0];
                        }
                        Method implementation =
                                target.getClass().getMethod(method.getName(), method.getParameterTypes());
                        if (implementation.isDefault()) {
                            return InvocationHandler.invokeDefault(proxy, method, args);
                        }
                        try {
                            return wrapResult(method, method.invoke(target, args));
                        } catch (InvocationTargetException e) {
                            throw e.getTargetException();
                        }
                    }));
        }

        private Object wrapResult(Method method, Object result) {
            return switch (method.getName()) {
                case "route" -> wrap(Route.class, (Route) result);
                case "leader" -> node(result);
                case "nodes" -> ((List<?>) result).stream().map(this::node).toList();
                default -> result;
            };
        }

        private synchronized ServerNode node(Object node) {
            return nodes.computeIfAbsent(node, n -> wrap(ServerNode.class, (ServerNode) n));
        }
    }
}
