package dev.holdfast.lock.cli.demo;

import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/** Encodes the messages between the demo and its client processes as lines of tab-separated fields. */
final class LineCodec {
    private LineCodec() {}

    static String encode(Object... fields) {
        return Arrays.stream(fields)
                .map(f -> f.toString()
                        .replace("\\", "\\\\")
                        .replace("\t", "\\t")
                        .replace("\n", "\\n")
                        .replace("\r", "\\r"))
                .collect(Collectors.joining("\t"));
    }

    static List<String> decode(String line) {
        return Arrays.stream(line.split("\t", -1)).map(String::translateEscapes).toList();
    }
}
