package dev.holdfast.micronaut;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.internal.hooks.ClientProperties;
import io.micronaut.context.annotation.Context;
import io.micronaut.context.annotation.Factory;
import io.micronaut.context.annotation.Requires;
import io.micronaut.context.env.Environment;
import io.micronaut.core.naming.conventions.StringConvention;
import java.util.List;

/**
 * Creates a {@link LockClient} from the {@code holdfast.*} properties. A {@code LockClient} bean of the application
 * replaces it. Each client enforces {@code holdfast.require}, refuses new exclusive locks inside a transaction, has
 * metrics if Micrometer is present, and closes after the Kafka consumers have stopped.
 */
@Factory
public final class HoldfastFactory {
    HoldfastFactory() {}

    @Context
    ClientProperties properties(Environment environment) {
        // The default convention would leave out the environment variables.
        List<String> keys = environment.getProperties("holdfast", StringConvention.HYPHENATED).keySet().stream()
                .map(key -> "holdfast." + key)
                .toList();
        return new ClientProperties(keys, key -> environment.getProperty(key, String.class, ""));
    }

    @Context
    @Requires(missingBeans = LockClient.class)
    LockClient lockClient(ClientProperties properties) {
        return LockProviders.open(properties.options(), properties.requirements());
    }
}
