package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockProviders;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.NestedExceptionUtils;

/** Starts small applications, to see whether the starter refuses them. */
final class Startups {
    private Startups() {}

    static ApplicationContextRunner with(Class<?>... beans) {
        return new ApplicationContextRunner()
                .withUserConfiguration(LockAnnotationConfiguration.class)
                .withBean(LockClient.class, () -> LockProviders.open("memory://" + UUID.randomUUID()))
                .withUserConfiguration(beans);
    }

    /** Returns the message of the refusal. */
    static String refusal(ApplicationContextRunner application) {
        AtomicReference<String> message = new AtomicReference<>();
        application.run(context -> {
            assertThat(context).hasFailed();
            Throwable cause =
                    NestedExceptionUtils.getMostSpecificCause(Objects.requireNonNull(context.getStartupFailure()));
            assertThat(cause).isInstanceOf(LockConfigurationException.class);
            message.set(cause.getMessage());
        });
        return message.get();
    }
}
