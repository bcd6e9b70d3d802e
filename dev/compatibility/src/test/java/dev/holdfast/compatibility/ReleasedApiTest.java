package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.testing.arch.ApiListing;
import dev.holdfast.spring.DistributedLock;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compares the compiled modules with the {@linkplain ReleaseListings listings} of the release.
 * A tool that compares jars, such as japicmp, would need the released jars and so fail in a source archive.
 *
 * <p>{@code redis-client} has no listing, because its packages are internal to the two Redis providers.
 */
@Tag("slow")
class ReleasedApiTest {
    private static final Path LISTINGS = Path.of("released", "listings");
    private static final Set<String> OTHER_LISTINGS =
            Set.of("aliases", "commit", "options", "spi-level", "spring-properties");
    private static final String REMEDY =
            "for an intended break, remove the line from dev/compatibility/released/listings"
                    + " and add the step to CHANGELOG.md";

    /** Returns the modules that have a listing of types. */
    static List<String> modules() throws IOException {
        try (Stream<Path> files = Files.list(LISTINGS)) {
            return files.map(file -> file.getFileName().toString().replace(".txt", ""))
                    .filter(name -> !OTHER_LISTINGS.contains(name))
                    .sorted()
                    .toList();
        }
    }

    /** Also fails if a released enum gains a constant, which would break an exhaustive switch. */
    @ParameterizedTest
    @MethodSource("modules")
    void releasedSignaturesRemain(String module) throws Exception {
        String released = listing(module);
        Class<?> anyType = Class.forName(ReleaseListings.firstType(released));
        assertThat(ApiComparison.incompatibilities(released, ApiListing.of(anyType)))
                .as(REMEDY)
                .isEmpty();
    }

    @Test
    void theAnnotationNeedsOnlyAName() {
        assertThat(DistributedLock.class.getDeclaredMethods())
                .filteredOn(element -> element.getDefaultValue() == null)
                .extracting(Method::getName)
                .containsExactly("name");
    }

    @Test
    void releasedOptionsRemain() throws IOException {
        assertListed("options", ReleaseListings.options());
    }

    @Test
    void releasedSchemesRemain() throws IOException {
        assertListed("aliases", ReleaseListings.aliases());
    }

    @Test
    void releasedProvidersStillLoad() throws IOException {
        assertListed("spi-level", String.valueOf(LockProvider.SPI_LEVEL));
    }

    @Test
    void releasedSpringPropertiesRemain() throws IOException {
        assertListed("spring-properties", ReleaseListings.springProperties(Path.of("../..")));
    }

    private static void assertListed(String name, String current) throws IOException {
        assertThat(current.lines()).as(REMEDY).containsAll(listing(name).lines().toList());
    }

    private static String listing(String name) throws IOException {
        return Files.readString(LISTINGS.resolve(name + ".txt"));
    }
}
