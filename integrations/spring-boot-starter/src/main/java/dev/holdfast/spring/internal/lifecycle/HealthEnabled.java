package dev.holdfast.spring.internal.lifecycle;

import java.util.Map;
import java.util.Set;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;

/**
 * Applies Spring Boot's switches to the health indicator. A health group that names the indicator overrides
 * {@code management.health.defaults.enabled}, because Boot does not start if a group includes or excludes a missing one.
 */
public final class HealthEnabled implements Condition {
    record Group(
            @DefaultValue Set<String> include, @DefaultValue Set<String> exclude) {
        boolean namesHoldfast() {
            return include.contains("holdfast") || exclude.contains("holdfast");
        }
    }

    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
        Environment environment = context.getEnvironment();
        String enabled = environment.getProperty("management.health.holdfast.enabled");
        if (enabled != null) {
            return !enabled.equalsIgnoreCase("false");
        }
        if (Boolean.parseBoolean(environment.getProperty("management.health.defaults.enabled", "true"))) {
            return true;
        }
        Map<String, Group> groups = Binder.get(environment)
                .bind("management.endpoint.health.group", Bindable.mapOf(String.class, Group.class))
                .orElseGet(Map::of);
        return groups.values().stream().anyMatch(Group::namesHoldfast);
    }
}
