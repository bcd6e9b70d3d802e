package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.arch.ApiListing;
import dev.holdfast.spring.DistributedLock;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compares the compiled modules with the frozen listings of the latest release, which must never be regenerated.
 * They cover the earlier releases, because each release has passed this test against its predecessor.
 * A tool that compares jars, such as japicmp, would need the released jars and so fail in a source archive.
 *
 * <p>{@code redis-client} has no listing, because its packages are internal to the two Redis providers.
 */
@Tag("slow")
class ReleasedApiTest {
    private static final Path RELEASED = Path.of("released", Releases.LATEST);

    /** Also fails if a released enum gains a constant, which would break an exhaustive switch. */
    @ParameterizedTest
    @CsvSource({
        "lock-api, dev.holdfast.lock.LockClient",
        "tck, dev.holdfast.lock.tck.LockProviderTck",
        "micrometer, dev.holdfast.lock.micrometer.LockMetrics",
        "jdbc, dev.holdfast.lock.jdbc.JdbcTokenGuard",
        "provider-etcd, dev.holdfast.lock.etcd.EtcdLockProvider",
        "provider-mongodb, dev.holdfast.lock.mongodb.MongoLockProvider",
        "provider-mysql-named, dev.holdfast.lock.mysql.MySqlLockProvider",
        "provider-postgresql, dev.holdfast.lock.postgresql.PostgresLockProvider",
        "provider-redis-single, dev.holdfast.lock.redis.RedisLockProvider",
        "provider-redlock, dev.holdfast.lock.redlock.RedlockLockProvider",
        "provider-zookeeper, dev.holdfast.lock.zookeeper.ZooKeeperLockProvider",
        "shedlock, dev.holdfast.shedlock.HoldfastLockProvider",
        "spring-boot-starter, dev.holdfast.spring.DistributedLock",
        "spring-integration, dev.holdfast.spring.integration.HoldfastLockRegistry"
    })
    void releasedSignaturesRemain(String module, Class<?> anchor) throws IOException {
        String released = Files.readString(RELEASED.resolve(module + ".txt"));
        assertThat(released).contains(anchor.getName());
        assertThat(ApiComparison.incompatibilities(released, ApiListing.of(anchor)))
                .isEmpty();
    }

    @Test
    void theAnnotationNeedsOnlyAName() {
        assertThat(DistributedLock.class.getDeclaredMethods())
                .filteredOn(element -> element.getDefaultValue() == null)
                .extracting(Method::getName)
                .containsExactly("name");
    }

    static List<String> releasedOptions() throws IOException {
        return releasedLines("options.txt");
    }

    @ParameterizedTest
    @MethodSource("releasedOptions")
    void releasedOptionsAndSpiLevelRemain(String schemeAndOptions) {
        List<String> words = List.of(schemeAndOptions.split(" ", -1));
        LockProvider provider = provider(words.get(0));
        assertThat(Stream.concat(LockOptions.COMMON.stream(), provider.options().stream())
                        .map(Option::name))
                .containsAll(words.subList(1, words.size()));
        assertThat(provider.spiLevel()).isEqualTo(1);
    }

    static List<String> releasedAliases() throws IOException {
        return releasedLines("aliases.txt");
    }

    @ParameterizedTest
    @MethodSource("releasedAliases")
    void releasedSchemesRemain(String schemeAndAliases) {
        List<String> words = List.of(schemeAndAliases.split(" ", -1));
        assertThat(provider(words.get(0)).aliases()).containsAll(words.subList(1, words.size()));
    }

    static LockProvider provider(String scheme) {
        return LockProviders.all().stream()
                .filter(candidate -> candidate.scheme().equals(scheme))
                .findFirst()
                .orElseThrow();
    }

    static List<String> releasedLines(String name) throws IOException {
        return Files.readAllLines(RELEASED.resolve(name));
    }
}
