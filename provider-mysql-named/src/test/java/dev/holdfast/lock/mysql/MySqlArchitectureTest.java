package dev.holdfast.lock.mysql;

import dev.holdfast.lock.tck.arch.ApiListing;
import dev.holdfast.lock.tck.arch.HoldfastRules;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class MySqlArchitectureTest {
    @Test
    void rules() {
        HoldfastRules.provider(
                        MySqlLockProvider.class, "dev.holdfast.lock.jdbc", "com.mysql.cj..", "org.springframework..")
                // Connector/J instantiates the socket factory, so it must be public.
                .withVendorTypesIn(
                        Set.of("TlsSocketFactory.connect", "TlsSocketFactory.performTlsHandshake"),
                        "com.mysql.cj..",
                        "org.springframework..")
                .check(15);
    }

    @Test
    void publicApi() {
        ApiListing.verify(MySqlLockProvider.class, Path.of("api.txt"));
    }
}
