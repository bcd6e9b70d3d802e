package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.util.List;

/** The released commits, and the CLI jars that {@code compatibility/build-release} builds from them. */
final class Releases {
    static final List<String> ALL = List.of(
            "584b18c", "d6de9ce", "1c57a5f", "ae1892e", "40cac1e", "1a5e13c", "738e1f1", "ca11a95", "eb280d6",
            "d18fc0d", "2fe0e0e");
    static final String LATEST = ALL.get(ALL.size() - 1);

    private Releases() {}

    /** Returns this release and the later ones, oldest first. */
    static List<String> since(String release) {
        return ALL.subList(ALL.indexOf(release), ALL.size());
    }

    /** Returns the path of the release's jar, or skips the test if the jars have not been built. */
    static String jar(String release) {
        String paths = System.getenv("HOLDFAST_RELEASED_JAR");
        assumeTrue(paths != null, "HOLDFAST_RELEASED_JAR is not set; compatibility/build-release prints its value");
        String[] jars = paths.split(File.pathSeparator, -1);
        // The list ends with the latest release, and may leave out the oldest ones.
        List<String> needed = since(release);
        assertThat(jars)
                .as("HOLDFAST_RELEASED_JAR, with the jars of " + needed)
                .hasSizeBetween(needed.size(), ALL.size());
        return jars[jars.length - needed.size()];
    }
}
