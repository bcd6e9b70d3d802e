package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.testcontainers.containers.ContainerFetchException;
import org.testcontainers.images.RemoteDockerImage;
import org.testcontainers.utility.DockerImageName;

/**
 * Runs the TCK on a server whose image is not always available. A TCK subclass cannot be skipped, so this
 * class launches it.
 */
@Tag("full")
class MySqlExtraTckRunsIT {
    /** Optional, because the image changes over time and may be missing. */
    @Test
    void newestServer() {
        try {
            new RemoteDockerImage(DockerImageName.parse(MySqlTckOnNewestServer.IMAGE)).get();
        } catch (ContainerFetchException e) {
            abort("Missing image " + MySqlTckOnNewestServer.IMAGE + ": " + e.getMessage());
        }
        run(MySqlTckOnNewestServer.class, 110);
    }

    private static void run(Class<?> tck, int minPassed) {
        List<String> failures = new ArrayList<>();
        List<String> passed = new ArrayList<>();
        try (LauncherSession session = LauncherFactory.openSession()) {
            var request = LauncherDiscoveryRequestBuilder.request()
                    .selectors(selectClass(tck))
                    .configurationParameter("holdfast.profile", "quick") // as for the other variants
                    .build();
            session.getLauncher().execute(request, new TestExecutionListener() {
                @Override
                public void executionFinished(TestIdentifier identifier, TestExecutionResult result) {
                    if (result.getStatus() == TestExecutionResult.Status.FAILED) {
                        failures.add(identifier.getDisplayName() + ": "
                                + result.getThrowable()
                                        .map(Throwable::getMessage)
                                        .orElse(""));
                    } else if (identifier.isTest() && result.getStatus() == TestExecutionResult.Status.SUCCESSFUL) {
                        passed.add(identifier.getDisplayName());
                    }
                }
            });
        }
        assertThat(failures).isEmpty();
        assertThat(passed).hasSizeGreaterThanOrEqualTo(minPassed);
    }
}
