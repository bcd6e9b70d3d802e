package dev.holdfast.lock.tck.internal.clock;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;

/** Provides the builds of {@code clockshift.c}, which shift the wall clock of a Linux process that preloads them. */
public final class ClockLibrary {
    /** The path that the builds contain, at the start of an array of {@link #PATH_MAX} bytes. */
    public static final String OFFSET_FILE = "/clockshift";

    private static final int PATH_MAX = 4096;
    private static final Map<String, String> BUILDS =
            Map.of("amd64", "amd64", "x86_64", "amd64", "arm64", "arm64", "aarch64", "arm64");

    private ClockLibrary() {}

    /** Returns whether a build exists for the architecture, as Docker or Java names it. */
    public static boolean supports(String architecture) {
        return BUILDS.containsKey(architecture);
    }

    /** Returns a library that reads its offset in milliseconds from the given file. */
    public static byte[] read(String architecture, String offsetFile) throws IOException {
        if (!supports(architecture)) {
            throw new IOException("the clock library is not built for " + architecture + "; use amd64 or arm64");
        }
        byte[] path = (offsetFile + "\0").getBytes(StandardCharsets.UTF_8);
        if (path.length > PATH_MAX) {
            throw new IOException("the path " + offsetFile + " is too long for Linux");
        }
        byte[] library = resource("clockshift-" + BUILDS.get(architecture) + ".so");
        int position = new String(library, StandardCharsets.ISO_8859_1).indexOf(OFFSET_FILE + "\0");
        System.arraycopy(path, 0, library, position, path.length);
        return library;
    }

    static byte[] resource(String name) throws IOException {
        try (InputStream in = ClockLibrary.class.getResourceAsStream(name)) {
            return Objects.requireNonNull(in, "the TCK lacks " + name + "; build it with Maven")
                    .readAllBytes();
        }
    }
}
