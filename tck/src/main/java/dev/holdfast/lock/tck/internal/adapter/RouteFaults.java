package dev.holdfast.lock.tck.internal.adapter;

import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Records when a route had faults. Every hook without a result counts as a fault, except those that end one. */
final class RouteFaults implements InvocationHandler {
    private static final Set<String> NO_FAULTS = Set.of("mend", "deliver", "close");

    private final LinkRoute route;
    private volatile boolean faulty;
    private volatile long healedAt = System.nanoTime();

    private RouteFaults(LinkRoute route) {
        this.route = route;
    }

    /** Returns a view of the route that records its faults. */
    static Route track(LinkRoute route) {
        return (Route) Proxy.newProxyInstance(
                Route.class.getClassLoader(), new Class<?>[] {Route.class}, new RouteFaults(route));
    }

    /** Returns the record of a route that {@link #track} has returned. */
    static RouteFaults of(Route tracked) {
        return (RouteFaults) Proxy.getInvocationHandler(tracked);
    }

    LinkRoute untracked() {
        return route;
    }

    List<InetSocketAddress> addresses() {
        return route.links().stream().map(Link::address).toList();
    }

    boolean isActive() {
        return faulty;
    }

    boolean noneSince(long time) {
        return !faulty && healedAt - time <= 0;
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method hook, Object @Nullable [] arguments) throws Throwable {
        boolean onlyCounts = arguments != null && arguments[0].equals(Integer.MAX_VALUE);
        if (hook.getReturnType() == void.class && !NO_FAULTS.contains(hook.getName()) && !onlyCounts) {
            faulty = true;
        }
        try {
            return hook.invoke(route, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause() == null ? e : e.getCause();
        } finally {
            if (faulty && hook.getName().equals("mend")) {
                healedAt = System.nanoTime();
                faulty = false;
            }
        }
    }
}
