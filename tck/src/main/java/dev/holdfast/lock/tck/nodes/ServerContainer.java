package dev.holdfast.lock.tck.nodes;

import com.github.dockerjava.api.command.InspectContainerResponse;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.testcontainers.containers.ContainerLaunchException;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.utility.DockerImageName;

/**
 * A container that puts its server's exit status and log into its failures, because the log is removed with the
 * container. A wait strategy cannot do that: Testcontainers fails before running it if the server exits early enough.
 */
final class ServerContainer extends GenericContainer<ServerContainer> {
    private static final int LOG_LINES = 20;

    private volatile boolean starting;
    private volatile @Nullable String exitDuringStart;
    private volatile Runnable preparation = () -> {};

    ServerContainer(String image) {
        super(DockerImageName.parse(image));
    }

    /** Sets an action that runs whenever the container has been created, before its server starts. */
    void beforeStart(Runnable action) {
        preparation = action;
    }

    @Override
    protected void containerIsCreated(String containerId) {
        preparation.run();
    }

    @Override
    protected void doStart() {
        exitDuringStart = null;
        starting = true;
        try {
            super.doStart();
        } catch (ContainerLaunchException e) {
            throw exitDuringStart == null ? e : new ContainerLaunchException(exitDuringStart, e);
        } finally {
            starting = false;
        }
    }

    /** Records the exit before Testcontainers removes a container that failed to start. */
    @Override
    protected void containerIsStopping(@Nullable InspectContainerResponse info) {
        if (starting) {
            exitDuringStart = describeExit();
        }
    }

    /** Returns the exit status with the end of the log, or null unless the server has exited. */
    @Nullable
    String describeExit() {
        InspectContainerResponse.ContainerState state =
                getCurrentContainerInfo().getState();
        return "exited".equals(state.getStatus()) ? describe("exited with status " + state.getExitCodeLong()) : null;
    }

    /** Returns the problem with the end of the log. */
    String describe(String problem) {
        List<String> log = getLogs().lines().toList();
        return "the container of " + getDockerImageName() + " " + problem + "; its log ends with:\n"
                + String.join("\n", log.subList(Math.max(0, log.size() - LOG_LINES), log.size()));
    }
}
