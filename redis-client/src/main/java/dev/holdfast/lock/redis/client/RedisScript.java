package dev.holdfast.lock.redis.client;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/**
 * A Lua script, loaded from the resource of the same name in the provider's package or in this one. The script's header
 * describes its keys, arguments and response. Only a {@link ScriptCall} can run it.
 */
public final class RedisScript {
    private final String name;
    private final int keyCount;
    private final byte[] keys;
    private final byte[] source;
    private final byte[] sha;
    private final boolean priority;

    /**
     * Loads a script.
     *
     * @param anchor a class in the package of the resource
     * @param keys the number of keys that the script takes
     * @param includes the names of scripts with shared functions, which are prepended
     */
    public RedisScript(Class<?> anchor, String name, int keys, String... includes) {
        this(name, keys, read(anchor, includes, name), false);
    }

    private RedisScript(String name, int keys, byte[] source, boolean priority) {
        this.name = name;
        this.keyCount = keys;
        this.keys = utf8(Integer.toString(keys));
        this.source = source;
        this.priority = priority;
        try {
            sha = utf8(
                    HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(source)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns a copy for renewals, whose calls overtake queued requests and never wait for a caller's connection. */
    public RedisScript withPriority() {
        return new RedisScript(name, keyCount, source, true);
    }

    /** Returns whether this script is the result of {@link #withPriority}. */
    public boolean hasPriority() {
        return priority;
    }

    private static byte[] read(Class<?> anchor, String[] includes, String name) {
        StringBuilder text = new StringBuilder();
        for (String include : includes) {
            text.append(read(anchor, include));
        }
        return utf8(ScriptCall.TAGGED_SOURCE.formatted(text.append(read(anchor, name))));
    }

    private static String read(Class<?> anchor, String name) {
        String file = name + ".lua";
        try (InputStream in =
                (anchor.getResource(file) != null ? anchor : RedisScript.class).getResourceAsStream(file)) {
            if (in == null) {
                throw new IllegalStateException(file + " is missing from package " + anchor.getPackageName());
            }
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Encodes a key or an argument. */
    public static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    /** Returns the number of keys. */
    public int keyCount() {
        return keyCount;
    }

    /** Returns the number of keys as an EVAL argument. */
    byte[] keys() {
        return keys;
    }

    /** Returns the hexadecimal SHA-1 hash for EVALSHA. */
    byte[] sha() {
        return sha;
    }

    /** Returns the source in UTF-8. */
    public byte[] source() {
        return source;
    }

    @Override
    public String toString() {
        return name;
    }
}
