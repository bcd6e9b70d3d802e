package dev.holdfast.lock.tck;

import java.util.concurrent.Callable;

/**
 * One way to inject a fault, such as restarting a particular node. An instance is used once, and its methods are called
 * in declaration order.
 *
 * <p>The TCK verifies each injection: {@link #hasStruck()} must be false before {@link #strike} and true afterwards, or
 * the check fails. Otherwise a harness whose fault does nothing would pass.
 */
public interface Injection extends AutoCloseable {
    /** Returns an injection that needs no preparation, from the bodies of its other methods. */
    static Injection of(String name, Step strike, Callable<Boolean> hasStruck, Step heal) {
        return new Injection() {
            @Override
            public String name() {
                return name;
            }

            @Override
            public void strike(Callable<?> last) throws Exception {
                last.call();
                strike.run();
            }

            @Override
            public boolean hasStruck() throws Exception {
                return hasStruck.call();
            }

            @Override
            public void heal() throws Exception {
                heal.run();
            }
        };
    }

    /** An action on the servers. */
    @FunctionalInterface
    interface Step {
        /** Performs the action, and returns once its effect is observable. */
        void run() throws Exception;
    }

    /** Describes the injection for reports, for example {@code node 1 is killed and restarted}. */
    String name();

    /**
     * Configures the servers for the fault, for example with a replica or a memory limit. The TCK tests the guarantees
     * reported by clients that are opened afterwards.
     */
    default void prepare() throws Exception {}

    /**
     * Injects the fault.
     *
     * @param last the writes that the fault puts at risk; call it exactly once, just before the fault. For a crash, a
     *     power loss or a failover, it also starts clients that keep acquiring new locks for up to five seconds. An
     *     injection that copies the servers' state must therefore stop the servers first.
     */
    void strike(Callable<?> last) throws Exception;

    /** Returns whether the fault has occurred, by inspecting the servers. */
    boolean hasStruck() throws Exception;

    /** Ends the fault, so that all servers respond again. Called once, even if {@link #strike} failed. */
    default void heal() throws Exception {}

    /** Undoes {@link #prepare()}. */
    @Override
    default void close() throws Exception {}
}
