package dev.holdfast.lock.testing.docker;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.dockerjava.api.DockerClient;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.testcontainers.DockerClientFactory;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.images.RemoteDockerImage;
import org.testcontainers.utility.DockerImageName;
import org.testcontainers.utility.ImageNameSubstitutor;

/** Checks that Testcontainers finds and applies the extensions. */
class ExtensionsIT {
    private static final DockerImageName REDIS = DockerImageName.parse("redis:8.0");

    @Test
    void anImageIsReplacedOnlyIfItHasAStandIn() {
        DockerClient docker = DockerClientFactory.lazyClient();
        DockerImageName image = DockerImageName.parse("registry.invalid/" + UUID.randomUUID() + ":1");
        assertEquals(image, ImageNameSubstitutor.instance().apply(image));

        String standIn = "holdfast-stand-in/" + image.getUnversionedPart();
        docker.tagImageCmd(new RemoteDockerImage(REDIS).get(), standIn, "1").exec();
        try {
            assertEquals(
                    standIn + ":1", ImageNameSubstitutor.instance().apply(image).toString());
        } finally {
            docker.removeImageCmd(standIn + ":1").exec();
        }
    }

    @Test
    void anImageOfARegistryWithAPortIsKept() {
        DockerImageName image = DockerImageName.parse("registry.invalid:5000/redis:8.0");
        assertEquals(image, ImageNameSubstitutor.instance().apply(image));
    }

    @Test
    void aContainerIsLabelledWithItsProcess() {
        try (GenericContainer<?> container = new GenericContainer<>(REDIS)) {
            container.start();
            assertEquals(
                    Long.toString(ProcessHandle.current().pid()),
                    container.getContainerInfo().getConfig().getLabels().get("dev.holdfast.pid"));
        }
    }
}
