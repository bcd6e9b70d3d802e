package dev.holdfast.lock.testing.redis;

import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/** Lets a test run a provider's script on a plain connection, although the script expects and returns a tag. */
public final class TaggedScripts {
    private TaggedScripts() {}

    /** Passes the arguments and an empty tag to the evaluation, and returns the script's own result. */
    public static Object run(List<String> arguments, Function<List<String>, Object> evaluation) {
        Object response = evaluation.apply(
                Stream.concat(arguments.stream(), Stream.of("")).toList());
        if (response instanceof String text) {
            return text.startsWith(":") ? Long.valueOf(text.substring(1)) : text.substring(1);
        }
        return ((List<?>) response).get(0);
    }
}
