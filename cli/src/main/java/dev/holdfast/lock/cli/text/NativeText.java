package dev.holdfast.lock.cli.text;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Converts between strings and the bytes of command lines and environments, without loss.
 *
 * <p>The JVM decodes those bytes in the locale's encoding, which is ASCII under cron and in many containers. It replaces
 * all other bytes by U+FFFD, so a name would select another lock. This class reads the original bytes from proc(5),
 * and uses UTF-8 in place of ASCII. As in Python's PEP 383, a byte that is invalid in the encoding becomes a lone
 * surrogate, which {@link #encode} turns back into that byte.
 */
public final class NativeText {
    private static final String REMEDY = "set a UTF-8 locale that is installed, such as LC_ALL=C.UTF-8";

    private static final char REPLACEMENT = '\uFFFD';
    private static final int FIRST_ESCAPE = 0xDC00;

    /** Stands for bytes that the JVM has replaced and that cannot be recovered. */
    private static final char LOST = '\uD800';

    /** The encoding in which the JVM reads its arguments and writes file names. */
    private static final Charset LOCALE = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));

    private static final Charset ENCODING = LOCALE.equals(StandardCharsets.US_ASCII) ? StandardCharsets.UTF_8 : LOCALE;

    private NativeText() {}

    /** Returns the arguments of the main method with the bytes that the JVM has replaced. */
    public static String[] arguments(String[] decoded) {
        if (Arrays.stream(decoded).allMatch(argument -> argument.indexOf(REPLACEMENT) < 0)) {
            return decoded;
        }
        List<byte[]> commandLine = readEntries("cmdline");
        String[] arguments = new String[decoded.length];
        for (int i = 0; i < decoded.length; i++) {
            // The command line has no entry for an argument from a file, as in java @arguments.
            int entry = commandLine.size() - decoded.length + i;
            boolean found = entry > 0 && new String(commandLine.get(entry), LOCALE).equals(decoded[i]);
            arguments[i] = found && decoded[i].indexOf(REPLACEMENT) >= 0
                    ? decode(commandLine.get(entry))
                    : decoded[i].replace(REPLACEMENT, LOST);
        }
        return arguments;
    }

    /** Returns the value of an environment variable, or null if it is not set. */
    public static @Nullable String variable(String name) {
        String decoded = System.getenv(name);
        if (decoded == null || decoded.chars().allMatch(c -> c < 0x80)) {
            return decoded;
        }
        return readEntries("environ").stream()
                .map(NativeText::decode)
                .filter(entry -> entry.startsWith(name + "="))
                .map(entry -> entry.substring(name.length() + 1))
                .findFirst()
                .orElse(decoded.replace(REPLACEMENT, LOST));
    }

    private static List<byte[]> readEntries(String file) {
        byte[] content;
        try {
            content = Files.readAllBytes(Path.of("/proc/self", file));
        } catch (IOException e) {
            // The system has no /proc.
            return List.of();
        }
        List<byte[]> entries = new ArrayList<>();
        for (int start = 0, end = 0; end < content.length; end++) {
            if (content[end] == 0) {
                entries.add(Arrays.copyOfRange(content, start, end));
                start = end + 1;
            }
        }
        return entries;
    }

    private static String decode(byte[] bytes) {
        CharsetDecoder decoder = ENCODING.newDecoder();
        ByteBuffer in = ByteBuffer.wrap(bytes);
        CharBuffer out = CharBuffer.allocate(2 * bytes.length);
        while (decoder.decode(in, out, true).isError()) {
            out.put((char) (FIRST_ESCAPE + Byte.toUnsignedInt(in.get())));
        }
        return out.flip().toString();
    }

    /** Returns the bytes that the text had on the command line or in the environment. */
    public static byte[] encode(String text) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        text.codePoints().forEach(c -> {
            if (c >= FIRST_ESCAPE && c <= FIRST_ESCAPE + 0xFF) {
                bytes.write(c - FIRST_ESCAPE);
            } else {
                bytes.writeBytes(Character.toString(c).getBytes(ENCODING));
            }
        });
        return bytes.toByteArray();
    }

    /** Throws IllegalArgumentException with the remedy if the original bytes of a value are unknown. */
    public static void requireBytes(String label, String value) {
        if (value.codePoints().anyMatch(c -> c == LOST)) {
            throw new IllegalArgumentException(
                    label + " has bytes that Java cannot read as " + LOCALE + "; write it in UTF-8 and " + REMEDY);
        }
    }

    /** Throws IllegalArgumentException with the remedy unless all bytes of a value are characters. */
    public static void requireText(String label, String value) {
        requireBytes(label, value);
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(value)) {
            throw new IllegalArgumentException(label + " is not valid " + ENCODING
                    + "; convert it, or set LC_ALL to an installed locale with its encoding");
        }
    }

    /** Throws IllegalArgumentException with the remedy unless the JVM can use a value as a file name. */
    public static void requireFileName(String label, String value) {
        requireText(label, value);
        if (!LOCALE.newEncoder().canEncode(value)) {
            throw new IllegalArgumentException(
                    label + " has characters that Java cannot pass on as " + LOCALE + "; " + REMEDY);
        }
    }

    /** Throws IllegalArgumentException with the remedy unless {@link ProcessBuilder} passes a value on unchanged. */
    public static void requireProcessArgument(String label, String value) {
        // Windows takes arguments as characters.
        if (System.getProperty("os.name", "").startsWith("Windows")) {
            return;
        }
        requireFileName(label, value);
        if (Runtime.version().feature() == 17
                && !Arrays.equals(value.getBytes(LOCALE), value.getBytes(Charset.defaultCharset()))) {
            throw new IllegalArgumentException(label + " has characters that Java 17 would pass on as "
                    + Charset.defaultCharset() + "; remove -Dfile.encoding and " + REMEDY);
        }
    }
}
