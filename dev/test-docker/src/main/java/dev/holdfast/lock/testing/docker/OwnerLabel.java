package dev.holdfast.lock.testing.docker;

import com.github.dockerjava.api.command.CreateContainerCmd;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.testcontainers.core.CreateContainerCmdModifier;

/** Labels each container with this JVM's process ID, so that {@code ./verify} can remove those of a killed run. */
public final class OwnerLabel implements CreateContainerCmdModifier {
    @Override
    public CreateContainerCmd modify(CreateContainerCmd command) {
        Map<String, String> labels = new HashMap<>(Objects.requireNonNullElse(command.getLabels(), Map.of()));
        labels.put("dev.holdfast.pid", Long.toString(ProcessHandle.current().pid()));
        return command.withLabels(labels);
    }
}
