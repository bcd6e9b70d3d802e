package dev.holdfast.quarkus.internal;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.micrometer.LockMetrics;
import dev.holdfast.lock.micrometer.internal.Bindings;
import io.micrometer.core.instrument.MeterRegistry;
import io.quarkus.arc.ClientProxy;
import jakarta.enterprise.inject.Instance;
import jakarta.enterprise.inject.spi.CDI;

/** Registers lock metrics with Micrometer. */
public final class Metrics {
    private static final boolean HAS_MICROMETER = hasMicrometer();

    private Metrics() {}

    private static boolean hasMicrometer() {
        try {
            Class.forName("io.micrometer.core.instrument.MeterRegistry");
            return true;
        } catch (ClassNotFoundException e) {
            return false;
        }
    }

    /** Binds the client's metrics, unless the application has no registry, or has bound them itself. */
    public static void bind(LockClient client) {
        if (HAS_MICROMETER) {
            Binding.bind(client);
        }
    }

    private static final class Binding {
        static void bind(LockClient client) {
            Instance<MeterRegistry> registry = CDI.current().select(MeterRegistry.class);
            if (registry.isResolvable() && !Bindings.exist(client) && !Bindings.exist(ClientProxy.unwrap(client))) {
                LockMetrics.of(client).bindTo(registry.get());
            }
        }
    }
}
