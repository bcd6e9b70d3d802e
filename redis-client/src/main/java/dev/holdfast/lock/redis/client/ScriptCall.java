package dev.holdfast.lock.redis.client;

import static dev.holdfast.lock.redis.client.RedisScript.utf8;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * One transmission of a script, which recognizes its own response.
 *
 * <p>Redis' protocol matches responses to requests only by their order. An {@code OutOfMemoryError} on the I/O thread of
 * Lettuce or Redisson can shift that order, so that a request for a busy lock receives the grant of another lock. Each
 * call therefore sends a random tag, which the script returns with its result. After a response without that tag, the
 * outcome is unknown, and the connection must be replaced. An error response has no tag, but confirms no lease either.
 */
public final class ScriptCall {
    /**
     * Encloses each script, so that the script itself sees no tag. A one-line prefix keeps the line numbers in errors. A
     * number or a string is appended to the tag, because an array costs the server more time.
     */
    static final String TAGGED_SOURCE = """
            local tag = table.remove(ARGV) local function main() %s
            end
            local result = main()
            local kind = type(result)
            if kind == 'table' then
              return result.err and result or { result, tag }
            end
            return kind == 'number' and string.format('%%s:%%.0f', tag, result) or tag .. '$' .. result
            """;

    private static final byte[] EVAL = utf8("EVAL");
    private static final byte[] EVALSHA = utf8("EVALSHA");

    private final RedisScript script;
    private final byte[][] keysAndArguments;
    private final byte[] tag =
            utf8(HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong()));

    /** Creates a call with a new tag. The keys precede the arguments. */
    public ScriptCall(RedisScript script, byte[]... keysAndArguments) {
        this.script = script;
        this.keysAndArguments = keysAndArguments;
    }

    /** Returns one call for each array of keys and arguments. */
    public static List<ScriptCall> forEach(RedisScript script, List<byte[][]> arguments) {
        return arguments.stream().map(each -> new ScriptCall(script, each)).toList();
    }

    /** Returns the same call with a new tag, because a lease must not count from a later request than its own. */
    public ScriptCall repeated() {
        return new ScriptCall(script, keysAndArguments);
    }

    /** Returns the script that this call runs. */
    public RedisScript script() {
        return script;
    }

    /** Returns the name and the arguments of EVAL with the script's source, or of EVALSHA with its hash. */
    public byte[][] command(boolean withSource) {
        byte[][] words = new byte[keysAndArguments.length + 4][];
        words[0] = withSource ? EVAL : EVALSHA;
        words[1] = withSource ? script.source() : script.sha();
        words[2] = script.keys();
        System.arraycopy(keysAndArguments, 0, words, 3, keysAndArguments.length);
        words[words.length - 1] = tag;
        return words;
    }

    /** Returns the script's result, or null if the response belongs to another request. */
    public @Nullable Object resultIn(@Nullable Object response) {
        if (response instanceof List<?> parts) {
            return parts.size() == 2 && parts.get(1) instanceof byte[] echoed && Arrays.equals(echoed, tag)
                    ? parts.get(0)
                    : null;
        }
        if (!(response instanceof byte[] bytes)
                || bytes.length <= tag.length
                || !Arrays.equals(bytes, 0, tag.length, tag, 0, tag.length)) {
            return null;
        }
        byte[] result = Arrays.copyOfRange(bytes, tag.length + 1, bytes.length);
        return bytes[tag.length] == ':' ? Long.valueOf(new String(result, StandardCharsets.US_ASCII)) : result;
    }
}
