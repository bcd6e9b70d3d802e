package dev.holdfast.lock.testing;

import net.jqwik.api.lifecycle.AroundPropertyHook;
import net.jqwik.api.lifecycle.PropagationMode;
import net.jqwik.api.lifecycle.PropertyExecutionResult;
import net.jqwik.api.lifecycle.PropertyExecutor;
import net.jqwik.api.lifecycle.PropertyLifecycleContext;

/** Gives each jqwik property a fixed seed, except in the full profile. jqwik has no setting for that. */
public final class FixedPropertySeed implements AroundPropertyHook {
    /** Called by {@link java.util.ServiceLoader}. */
    public FixedPropertySeed() {}

    @Override
    public PropagationMode propagateTo() {
        return PropagationMode.ALL_DESCENDANTS;
    }

    @Override
    public PropertyExecutionResult aroundProperty(PropertyLifecycleContext context, PropertyExecutor property) {
        if (!"full".equals(System.getProperty("holdfast.profile"))
                && context.attributes().seed().isEmpty()) {
            context.attributes().setSeed("1");
        }
        return property.execute();
    }
}
