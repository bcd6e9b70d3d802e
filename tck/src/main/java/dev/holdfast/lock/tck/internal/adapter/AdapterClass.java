package dev.holdfast.lock.tck.internal.adapter;

import dev.holdfast.lock.tck.LockAdapter;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/** A connector that calls a constructor, which a child process can do too. */
public final class AdapterClass implements AdaptedLock.Connector {
    private final Constructor<? extends LockAdapter> constructor;
    private final List<String> arguments;

    /** Finds the constructor that takes the addresses of this many servers, and these arguments. */
    public AdapterClass(Class<? extends LockAdapter> type, int servers, List<String> arguments) {
        this.arguments = List.copyOf(arguments);
        constructor = find(type, InetSocketAddress.class, arguments.size())
                .filter(single -> servers == 1)
                .or(() -> find(type, List.class, arguments.size()))
                .orElseThrow(
                        () -> new IllegalArgumentException(type.getName() + " needs a constructor with the parameters ("
                                + (servers == 1 ? "InetSocketAddress" : "List<InetSocketAddress>")
                                + ", String".repeat(arguments.size()) + "), and must be a top-level or static class"));
        constructor.setAccessible(true);
    }

    private static Optional<Constructor<? extends LockAdapter>> find(
            Class<? extends LockAdapter> type, Class<?> first, int strings) {
        Class<?>[] parameters = new Class<?>[strings + 1];
        Arrays.fill(parameters, String.class);
        parameters[0] = first;
        try {
            return Optional.of(type.getDeclaredConstructor(parameters));
        } catch (NoSuchMethodException e) {
            return Optional.empty();
        }
    }

    /** Returns the class name, followed by the arguments. */
    List<String> words() {
        List<String> words = new ArrayList<>(List.of(constructor.getName()));
        words.addAll(arguments);
        return words;
    }

    @Override
    public LockAdapter connect(List<InetSocketAddress> servers) throws Exception {
        List<Object> values = new ArrayList<>();
        values.add(constructor.getParameterTypes()[0] == List.class ? servers : servers.get(0));
        values.addAll(arguments);
        try {
            return constructor.newInstance(values.toArray());
        } catch (InvocationTargetException e) {
            throw e.getCause() instanceof Exception cause ? cause : e;
        }
    }
}
