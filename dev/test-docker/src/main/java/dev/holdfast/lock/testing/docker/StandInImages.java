package dev.holdfast.lock.testing.docker;

import com.github.dockerjava.api.exception.NotFoundException;
import org.testcontainers.DockerClientFactory;
import org.testcontainers.utility.DockerImageName;
import org.testcontainers.utility.ImageNameSubstitutor;

/**
 * Replaces an image with its stand-in, if {@code .ci/images/build} has built one. The name prefix of Testcontainers
 * cannot do that: it applies to every image of Docker Hub, and to none of another registry.
 */
public final class StandInImages extends ImageNameSubstitutor {
    @Override
    public DockerImageName apply(DockerImageName image) {
        // A registry's port would make the stand-in's name invalid.
        if (image.getRegistry().contains(":")) {
            return image;
        }
        String standIn = "holdfast-stand-in/" + image.asCanonicalNameString();
        try {
            DockerClientFactory.lazyClient().inspectImageCmd(standIn).exec();
            return DockerImageName.parse(standIn);
        } catch (NotFoundException e) {
            return image;
        }
    }

    @Override
    protected String getDescription() {
        return "Holdfast's stand-in images";
    }
}
