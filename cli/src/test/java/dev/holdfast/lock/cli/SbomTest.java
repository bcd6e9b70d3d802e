package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Every module includes its own licence, and every library in its SBOM has one and appears in DEPENDENCIES.md. */
@Tag("lint")
class SbomTest {
    private static final Path ROOT = Path.of("..");

    @ParameterizedTest
    @ValueSource(
            strings = {
                "lock-api",
                "tck",
                "integrations/micrometer",
                "integrations/jdbc",
                "redis-client",
                "provider-redis-single",
                "provider-redlock",
                "provider-zookeeper",
                "provider-etcd",
                "provider-mysql-named",
                "provider-postgresql",
                "provider-mongodb",
                "cli"
            })
    void everyLibraryIsListedWithItsLicence(String module) throws Exception {
        assertThat(ROOT.resolve(module).resolve("target/classes/META-INF/LICENSE"))
                .hasSameBinaryContentAs(ROOT.resolve("LICENSE"));
        JsonObject bom = StrictJson.parse(Files.readString(ROOT.resolve(module).resolve("target/bom.json")))
                .getAsJsonObject();
        assertThat(bom.get("bomFormat").getAsString()).isEqualTo("CycloneDX");
        assertThat(bom.getAsJsonObject("metadata")
                        .getAsJsonObject("component")
                        .get("name")
                        .getAsString())
                .isEqualTo("holdfast-" + Path.of(module).getFileName());
        List<JsonElement> components = bom.getAsJsonArray("components").asList();
        assertThat(components).isNotEmpty();
        List<String> words =
                List.of(Files.readString(ROOT.resolve("DEPENDENCIES.md")).split("[^A-Za-z0-9_.-]+"));
        for (JsonElement each : components) {
            JsonObject library = each.getAsJsonObject();
            assertThat(library.getAsJsonArray("licenses")).as("%s", library).isNotEmpty();
            if (!library.get("group").getAsString().equals("dev.holdfast")) {
                assertThat(words)
                        .contains(
                                library.get("group").getAsString(),
                                library.get("name").getAsString());
            }
        }
    }
}
