package dev.holdfast.micronaut;

import dev.holdfast.lock.testing.arch.ApiListing;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class MicronautApiTest {
    @Test
    void publicApi() {
        ApiListing.verify(HoldfastFactory.class, Path.of("api.txt"));
    }
}
