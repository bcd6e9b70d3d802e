package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.spring.shop.Shop;
import io.micrometer.common.KeyValue;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.micrometer.observation.autoconfigure.ObservationAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Tests the observation of an acquisition. The sample's tests check the spans that OpenTelemetry makes of it. */
class ObservationTest {
    private static final LockRequest LOCK = LockRequest.of("customer:alice");

    private final List<Observation.Context> stopped = new ArrayList<>();
    private final ApplicationContextRunner application = application(stopped::add);

    public static class Billing {
        @DistributedLock(name = "customer:alice", waitUpTo = "0s")
        public void charge(Runnable work) {
            work.run();
        }

        @DistributedLock(name = "customer:alice", skipIfBusy = true)
        public void remind() {}
    }

    private record OnStop(Consumer<Observation.Context> action) implements ObservationHandler<Observation.Context> {
        @Override
        public boolean supportsContext(Observation.Context context) {
            return true;
        }

        @Override
        public void onStop(Observation.Context context) {
            action.accept(context);
        }
    }

    @Test
    void endsBeforeTheMethodAndIgnoresItsFailure() {
        Runnable work = () -> {
            assertThat(stopped).hasSize(1);
            throw new IllegalStateException("declined");
        };
        application.run(context -> assertThatThrownBy(
                        () -> context.getBean(Billing.class).charge(work))
                .hasMessage("declined"));
        assertThat(observed("acquired").getError()).isNull();
    }

    @Test
    void aSkippedCallIsNoError() {
        application.run(context -> {
            Billing billing = context.getBean(Billing.class);
            context.getBean(LockClient.class).run(LOCK, lease -> billing.remind());
        });
        assertThat(observed("skipped").getError()).isNull();
    }

    @Test
    void aTimeoutIsAnErrorWithoutTheName() {
        application.run(context -> {
            Billing billing = context.getBean(Billing.class);
            assertThatThrownBy(() -> context.getBean(LockClient.class).run(LOCK, lease -> billing.charge(() -> {})))
                    .isInstanceOf(LockTimeoutException.class)
                    .hasMessageContaining("alice");
        });
        Observation.Context timeout = observed("busy");
        assertThat(timeout.getError())
                .hasMessage(LockTimeoutException.class.getName())
                .hasNoCause();
        assertThat(timeout.toString()).contains("Billing.charge").doesNotContain("alice");
    }

    @Test
    void aClosedClientIsAnError() {
        application.run(context -> {
            context.getBean(LockClient.class).close();
            assertThatThrownBy(context.getBean(Billing.class)::remind).isInstanceOf(IllegalStateException.class);
        });
        assertThat(observed("error").getError()).isNotNull();
    }

    @Test
    void showsNamesOnRequestButNotAsTags() {
        application
                .withPropertyValues("holdfast.observations.include-names=true")
                .run(context -> context.getBean(Billing.class).remind());
        assertThat(observed("acquired").getHighCardinalityKeyValues())
                .contains(KeyValue.of("holdfast.names", LOCK.name()));
    }

    @Test
    void bootsPropertyTurnsTheObservationOff() {
        application
                .withPropertyValues("management.observations.enable.holdfast=false")
                .run(context -> context.getBean(Billing.class).remind());
        assertThat(stopped).isEmpty();
    }

    @Test
    void aHandlerThatThrowsLeavesNothingLocked() {
        Consumer<Observation.Context> broken = observation -> {
            throw new IllegalStateException("broken");
        };
        application(broken).run(context -> {
            assertThatThrownBy(context.getBean(Billing.class)::remind).hasMessage("broken");
            assertThat(context.getBean(LockClient.class).tryRun(LOCK, lease -> {}))
                    .isTrue();
        });
    }

    private Observation.Context observed(String outcome) {
        assertThat(stopped).hasSize(1);
        assertThat(stopped.get(0).getLowCardinalityKeyValues())
                .containsOnly(KeyValue.of("provider", "memory"), KeyValue.of("outcome", outcome));
        return stopped.get(0);
    }

    private static ApplicationContextRunner application(Consumer<Observation.Context> onStop) {
        return new ApplicationContextRunner()
                .withClassLoader(new FilteredClassLoader(Shop.BOOT3_ACTUATOR))
                .withConfiguration(
                        AutoConfigurations.of(HoldfastAutoConfiguration.class, ObservationAutoConfiguration.class))
                .withPropertyValues("holdfast.uri=memory://" + UUID.randomUUID())
                .withBean(OnStop.class, () -> new OnStop(onStop))
                .withBean(Billing.class);
    }
}
