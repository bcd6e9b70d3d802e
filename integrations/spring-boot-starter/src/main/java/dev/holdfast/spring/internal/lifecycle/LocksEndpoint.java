package dev.holdfast.spring.internal.lifecycle;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.internal.hooks.Listing;
import dev.holdfast.lock.internal.hooks.Overview;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.actuate.endpoint.annotation.ReadOperation;
import org.springframework.boot.actuate.endpoint.annotation.Selector;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;

/** The Actuator endpoint that shows the JSON of {@code holdfast list}. Spring derives native-image hints from its annotations. */
@Endpoint(id = LocksEndpoint.ID)
public final class LocksEndpoint {
    static final String ID = "locks";

    private final ListableBeanFactory beans;

    public LocksEndpoint(ListableBeanFactory beans) {
        this.beans = beans;
    }

    /** Lists the held locks and the jobs' last runs. */
    @ReadOperation
    public Map<String, @Nullable Object> locks() {
        return readClients(null);
    }

    /** Shows one lock. A name with slashes arrives as several segments. */
    @ReadOperation
    public Map<String, @Nullable Object> lock(@Selector(match = Selector.Match.ALL_REMAINING) String... name) {
        return readClients(name.length == 0 ? null : String.join("/", name));
    }

    /** Includes the clients beside a primary one, because an operator cannot tell which of them has a job's lock. */
    private Map<String, @Nullable Object> readClients(@Nullable String name) {
        Map<String, Map<String, @Nullable Object>> byBean = new LinkedHashMap<>();
        beans.getBeansOfType(LockClient.class).forEach((bean, client) -> byBean.put(bean, read(client, name)));
        return byBean.size() == 1 ? byBean.values().iterator().next() : Collections.singletonMap("clients", byBean);
    }

    private static Map<String, @Nullable Object> read(LockClient client, @Nullable String name) {
        try {
            return name == null ? listAll(client) : inspect(client, name);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return problem("The listing was interrupted");
        } catch (LockException | IllegalStateException | IllegalArgumentException e) {
            return problem(e.getMessage());
        }
    }

    private static Map<String, @Nullable Object> listAll(LockClient client) throws InterruptedException {
        Optional<List<LockStatus>> held = client.heldLocks();
        return held.isPresent()
                ? Overview.ofAll(held.get(), client::sharedHolders).toMap()
                : problem("This backend cannot list its locks; append a lock's name to the path");
    }

    private static Map<String, @Nullable Object> inspect(LockClient client, String name) throws InterruptedException {
        Optional<LockStatus> status = client.inspect(name);
        return status.isPresent()
                ? Overview.of(List.of(Listing.of(status.get(), client::sharedHolders)))
                        .toMap()
                : problem("This backend cannot report the holder of a lock");
    }

    private static Map<String, @Nullable Object> problem(@Nullable String message) {
        return Collections.singletonMap("problem", message);
    }

    /**
     * Matches unless the endpoint is disabled, or the application has its own of that ID, which would fail the startup.
     * Spring Boot applies exposure and {@code access} to every endpoint, but before 3.4 leaves {@code enabled} to a condition.
     */
    public static final class Available implements Condition {
        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            Environment environment = context.getEnvironment();
            boolean byDefault = environment.containsProperty("management.endpoint.locks.access")
                    || environment.getProperty("management.endpoints.enabled-by-default", Boolean.class, true);
            ConfigurableListableBeanFactory beans = context.getBeanFactory();
            // The search by type skips a definition whose class is still a placeholder.
            return environment.getProperty("management.endpoint.locks.enabled", Boolean.class, byDefault)
                    && beans != null
                    && Stream.of(beans.getBeanNamesForType(Object.class, true, false))
                            .map(bean -> beans.findAnnotationOnBean(bean, Endpoint.class, false))
                            .noneMatch(other -> other != null && other.id().equals(ID));
        }
    }
}
