package dev.holdfast.quarkus;

import dev.holdfast.lock.testing.arch.ApiListing;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class QuarkusApiTest {
    @Test
    void publicApi() {
        ApiListing.verify(HoldfastProducer.class, Path.of("api.txt"));
    }
}
