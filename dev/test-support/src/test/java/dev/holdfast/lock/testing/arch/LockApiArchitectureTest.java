package dev.holdfast.lock.testing.arch;

import dev.holdfast.lock.LockClient;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the architecture of lock-api here, because this module has the rules, and depends on lock-api. */
@Tag("slow")
class LockApiArchitectureTest {
    @Test
    void rules() {
        HoldfastRules.lockApi(LockClient.class).check(50);
    }

    @Test
    void publicApi() {
        ApiListing.verify(LockClient.class, Path.of("../../lock-api/api.txt"));
    }
}
