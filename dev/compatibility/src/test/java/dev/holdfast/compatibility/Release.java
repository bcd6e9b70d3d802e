package dev.holdfast.compatibility;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

/** The CLI of the release, which {@code dev/compatibility/build-release} builds. */
final class Release {
    private Release() {}

    /** Returns the path of the jar, or skips the test if the jar has not been built. */
    static String jar() {
        String path = System.getenv("HOLDFAST_RELEASED_JAR");
        assumeTrue(path != null, "HOLDFAST_RELEASED_JAR is not set; dev/compatibility/build-release prints its value");
        return path;
    }
}
