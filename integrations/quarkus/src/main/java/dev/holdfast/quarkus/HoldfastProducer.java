package dev.holdfast.quarkus;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.internal.hooks.ClientProperties;
import dev.holdfast.lock.internal.hooks.TransactionRefusal;
import dev.holdfast.quarkus.internal.Connectors;
import dev.holdfast.quarkus.internal.Metrics;
import dev.holdfast.quarkus.internal.Transactions;
import io.quarkus.arc.DefaultBean;
import io.quarkus.runtime.ShutdownEvent;
import io.quarkus.runtime.StartupEvent;
import jakarta.annotation.PreDestroy;
import jakarta.annotation.Priority;
import jakarta.enterprise.context.ApplicationScoped;
import jakarta.enterprise.event.Observes;
import jakarta.enterprise.inject.Any;
import jakarta.enterprise.inject.Instance;
import jakarta.enterprise.inject.Produces;
import jakarta.enterprise.inject.spi.Bean;
import jakarta.enterprise.inject.spi.BeanManager;
import jakarta.inject.Singleton;
import jakarta.interceptor.Interceptor;
import jakarta.transaction.TransactionSynchronizationRegistry;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import org.eclipse.microprofile.config.Config;

/**
 * Produces a {@link LockClient} from the {@code holdfast.*} properties. A {@code LockClient} bean of the application
 * replaces it. Each client enforces {@code holdfast.require}, refuses new exclusive locks inside a transaction, has
 * metrics if Micrometer is present, and closes after the message consumers have stopped.
 */
@Singleton
public final class HoldfastProducer {
    /** The scheduler and the message consumers start on the same event. */
    private static final int BEFORE_ALL_WORK = Interceptor.Priority.PLATFORM_BEFORE - 1;

    private static final int AFTER_OTHER_OBSERVERS = 10_000;

    private final Config config;
    private final ClientProperties properties;
    private final TransactionRefusal refusal;
    private final Set<LockClient> clients = new CopyOnWriteArraySet<>();
    private volatile boolean started;

    HoldfastProducer(Config config, Instance<TransactionSynchronizationRegistry> transactions) {
        this.config = config;
        properties = new ClientProperties(config.getPropertyNames(), key -> value(config, key));
        refusal =
                new TransactionRefusal(() -> transactions.isResolvable() && Transactions.isActive(transactions.get()));
    }

    /** The first method keeps an empty value, and the second throws for an expression that cannot be expanded. */
    private static String value(Config config, String key) {
        return Objects.requireNonNullElseGet(
                config.getConfigValue(key).getValue(), () -> config.getValue(key, String.class));
    }

    @Produces
    @Singleton
    @DefaultBean
    LockClient lockClient() {
        LockClient client = LockProviders.open(properties.options(), properties.requirements());
        // Beside a client with a qualifier, this bean can be injected, but a lookup of all clients omits it.
        manage(client);
        return client;
    }

    void start(@Observes @Priority(BEFORE_ALL_WORK) StartupEvent event, @Any Instance<LockClient> beans) {
        for (Instance.Handle<LockClient> handle : beans.handles()) {
            requireOneInstance(handle.getBean());
            LockClient client = handle.get();
            if (!clients.contains(client)) {
                manage(client);
                client.require(properties.requirements());
            }
        }
    }

    private static void requireOneInstance(Bean<?> bean) {
        if (bean.getScope() != Singleton.class && bean.getScope() != ApplicationScoped.class) {
            throw new LockConfigurationException(
                    "The LockClient of " + bean.getBeanClass().getName() + " has the scope "
                            + bean.getScope().getSimpleName(),
                    List.of("its instances would allow locks inside transactions; annotate its producer with"
                            + " @Singleton"));
        }
    }

    private void manage(LockClient client) {
        clients.add(client);
        client.addListener(refusal);
        if (started) {
            Metrics.bind(client);
        }
    }

    void bindMetrics(@Observes @Priority(AFTER_OTHER_OBSERVERS) StartupEvent event) {
        started = true;
        clients.forEach(Metrics::bind);
    }

    /** Hibernate ORM closes after this event, so a job that closing waits for can still use it. */
    void stop(@Observes @Priority(AFTER_OTHER_OBSERVERS) ShutdownEvent event, BeanManager beans) {
        try {
            Connectors.stopConsumers(beans, config);
        } finally {
            closeClients();
        }
    }

    /** Also runs after a failed startup, which has no shutdown event. */
    @PreDestroy
    void closeClients() {
        clients.forEach(LockClient::close);
    }
}
