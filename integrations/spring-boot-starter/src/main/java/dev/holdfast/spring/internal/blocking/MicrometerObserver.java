package dev.holdfast.spring.internal.blocking;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.spring.internal.method.LockedMethod;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;

/** Reports each acquisition as a Micrometer observation, from which Spring Boot makes a span and timers. */
public final class MicrometerObserver implements AcquisitionObserver, SmartInitializingSingleton {
    /** Differs from {@code holdfast.lock.acquire}, because that timer exists with other tags. */
    private static final String NAME = "holdfast.lock.acquisition";

    private static final Pattern SCHEME = Pattern.compile("\"scheme\":\\s*\"([^\"]+)\"");

    private final BeanFactory beans;
    private final boolean includeNames;
    private final Map<LockClient, String> providers = new ConcurrentHashMap<>();
    private volatile ObservationRegistry registry = ObservationRegistry.NOOP;

    public MicrometerObserver(BeanFactory beans, boolean includeNames) {
        this.beans = beans;
        this.includeNames = includeNames;
    }

    /** Finds the registry only now, because the registry can depend on a bean that locks while it is created. */
    @Override
    public void afterSingletonsInstantiated() {
        registry = beans.getBeanProvider(ObservationRegistry.class).getIfUnique(() -> ObservationRegistry.NOOP);
    }

    @Override
    public Span start(LockedMethod method, List<LockRequest> requests) {
        Observation observation = Observation.createNotStarted(NAME, registry);
        if (observation.isNoop()) {
            return Span.NONE;
        }
        observation.lowCardinalityKeyValue(
                "provider", providers.computeIfAbsent(method.client(), MicrometerObserver::provider));
        observation.highCardinalityKeyValue("holdfast.method", LockedMethod.describe(method.method()));
        if (includeNames) {
            observation.highCardinalityKeyValue(
                    "holdfast.names", requests.stream().map(LockRequest::name).collect(Collectors.joining(", ")));
        }
        return new ObservedSpan(observation.start());
    }

    /** Returns the provider's scheme, which a client publishes only in its explanation. */
    private static String provider(LockClient client) {
        // The mock of a client in an application's test has no explanation.
        return Optional.ofNullable(client.explanation())
                .map(explanation -> explanation.json())
                .map(SCHEME::matcher)
                .filter(Matcher::find)
                .map(scheme -> scheme.group(1))
                .orElse("unknown");
    }

    private static String outcome(Throwable failure) {
        if (failure instanceof LockTimeoutException) {
            return "busy";
        }
        if (failure instanceof LockUnavailableException) {
            return "unavailable";
        }
        return failure instanceof LockRefusedException ? "refused" : "error";
    }

    private static final class ObservedSpan implements Span {
        private final Observation observation;
        private boolean ended;

        ObservedSpan(Observation observation) {
            this.observation = observation;
        }

        @Override
        public void acquired() {
            end("acquired");
        }

        @Override
        public void skipped() {
            end("skipped");
        }

        @Override
        public void failed(Throwable failure) {
            if (!ended) {
                observation.error(new AcquisitionException(failure));
                end(outcome(failure));
            }
        }

        private void end(String outcome) {
            ended = true;
            observation.lowCardinalityKeyValue("outcome", outcome).stop();
        }
    }

    /** Keeps only the type of a failure, because tracers export messages and causes, which hold lock names. */
    private static final class AcquisitionException extends Exception {
        private static final long serialVersionUID = 1;

        AcquisitionException(Throwable failure) {
            super(failure.getClass().getName());
        }
    }
}
