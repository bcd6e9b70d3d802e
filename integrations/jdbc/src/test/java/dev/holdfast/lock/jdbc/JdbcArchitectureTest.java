package dev.holdfast.lock.jdbc;

import dev.holdfast.lock.testing.arch.ApiListing;
import dev.holdfast.lock.testing.arch.HoldfastRules;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class JdbcArchitectureTest {
    @Test
    void rules() {
        HoldfastRules.provider(JdbcTokenGuard.class, "org.springframework..").check(2);
    }

    @Test
    void publicApi() {
        ApiListing.verify(JdbcTokenGuard.class, Path.of("api.txt"));
    }
}
