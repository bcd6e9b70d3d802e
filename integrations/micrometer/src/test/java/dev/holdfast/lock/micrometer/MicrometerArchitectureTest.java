package dev.holdfast.lock.micrometer;

import dev.holdfast.lock.testing.arch.ApiListing;
import dev.holdfast.lock.testing.arch.HoldfastRules;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class MicrometerArchitectureTest {
    @Test
    void rules() {
        HoldfastRules.provider(LockMetrics.class, "io.micrometer..")
                .withVendorTypesIn(Set.of("LockMetrics.bindTo", "LockMetrics.tags"), "io.micrometer..")
                .check(2);
    }

    @Test
    void publicApi() {
        ApiListing.verify(LockMetrics.class, Path.of("api.txt"));
    }
}
