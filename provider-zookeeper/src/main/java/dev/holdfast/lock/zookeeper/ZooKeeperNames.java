package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.support.NameHashing;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Maps lock names and owner IDs to znode paths. Clients exclude each other only with the same layout.
 *
 * <pre>
 * PATH/NAMESPACE/NAME                               the lock's parent znode, as for Curator's InterProcessMutex
 * PATH/NAMESPACE/NAME/ID-lock-0000000001            a writer: its owner ID and ZooKeeper's sequence number
 * PATH/NAMESPACE/NAME/ID-lock-0000000001-released   its release marker
 * PATH/NAMESPACE/NAME/~ID-lock-0000000002           a reader, which is an ordinary contender to every writer
 * </pre>
 *
 * <p>Letters, digits, hyphens, underscores and dots are kept. Every other UTF-8 byte becomes {@code %XX}, so a lock
 * name is always one path segment. Reserved names, and names that end like a contender, have one more character
 * escaped. A segment longer than 200 characters is replaced by {@code ~} and the SHA-256 of the name.
 */
final class ZooKeeperNames {
    /** The text before the sequence number, as in the znodes of Curator's mutex. */
    static final String LOCK = "lock-";

    /** The start of a reader's znode. No owner ID contains this character. */
    private static final String READER = "~";

    private static final int MAX_SEGMENT_LENGTH = 200;
    private static final Pattern CONTENDER = Pattern.compile(LOCK + "-?[0-9]{10}$");
    private static final Pattern HASHED = Pattern.compile("~[0-9a-f]{64}");
    private static final Pattern ENCODED = Pattern.compile("(?:[^%]|%[0-9A-F]{2}){1," + MAX_SEGMENT_LENGTH + "}");
    private static final String HEX = "0123456789ABCDEF";

    private final String root;

    ZooKeeperNames(String path, String namespace) {
        this.root = path + (namespace.isEmpty() ? "" : "/" + encode(namespace));
    }

    /** Returns the path that contains all locks of the namespace; empty for ZooKeeper's root. */
    String root() {
        return root;
    }

    /** Returns the path of a lock's parent znode. */
    String parent(String lockName) {
        return root + "/" + encode(lockName);
    }

    /**
     * Returns the lock name of a child of the root, or {@code sha256:HEX} if only its hash is stored. Returns null for
     * a child that no lock name maps to.
     */
    static @Nullable String lockName(String segment) {
        if (HASHED.matcher(segment).matches()) {
            return "sha256:" + segment.substring(1);
        }
        if (!ENCODED.matcher(segment).matches()) {
            return null;
        }
        String name = URLDecoder.decode(segment, StandardCharsets.UTF_8);
        return encode(name).equals(segment) ? name : null;
    }

    /** Returns the path of a contender without its sequence number. */
    static String nodePrefix(String parent, AcquireAttempt attempt) {
        return parent + "/" + namePrefix(attempt);
    }

    private static String namePrefix(AcquireAttempt attempt) {
        return (attempt.shared() ? READER : "") + attempt.id() + "-" + LOCK;
    }

    /** Returns whether a child is a reader. Every other contender is a writer, also Curator's mutex. */
    static boolean isReader(String child) {
        return child.startsWith(READER);
    }

    /**
     * Returns the path of a contender's release marker. Only an exclusive holder creates its marker, in the transaction
     * that deletes both the marker and the contender. The marker therefore triggers watches, but no listing contains it.
     */
    static String releaseMarker(String contenderPath) {
        return contenderPath + "-released";
    }

    /** Returns a contender's path without its sequence number. */
    static String withoutSequence(String path) {
        return path.substring(0, path.lastIndexOf(LOCK) + LOCK.length());
    }

    static String lastSegment(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    /** Returns the children that belong to one acquisition, by sequence number. */
    static List<String> ownedBy(AcquireAttempt attempt, List<String> children) {
        String prefix = namePrefix(attempt);
        return sortedBySequence(
                children.stream().filter(child -> child.startsWith(prefix)).toList());
    }

    /** Returns a contender's owner ID. For another library's znode, that is the text before {@code -lock-}. */
    static String ownerId(String contender) {
        int end = contender.lastIndexOf("-" + LOCK);
        return end < 0 ? contender : contender.substring(isReader(contender) ? READER.length() : 0, end);
    }

    /**
     * Returns the contenders among the children by sequence number, as Curator's mutex orders them. Those whose number
     * {@linkplain #hasOverflowed has overflowed} come last, in no particular order. Other children are the locks of a
     * namespace that has the same name as this lock.
     */
    static List<String> sortedBySequence(List<String> children) {
        return children.stream()
                .filter(ZooKeeperNames::isContender)
                .sorted(Comparator.comparingLong(ZooKeeperNames::sequence))
                .toList();
    }

    /**
     * Returns whether a contender's number says nothing about its position. A parent's counter stops at 2^31 - 1. From
     * then on, a new child gets that number, or a negative one if another create is still being committed.
     */
    static boolean hasOverflowed(String contender) {
        return sequence(contender) == Integer.MAX_VALUE;
    }

    private static long sequence(String contender) {
        long number = Long.parseLong(contender.substring(contender.lastIndexOf(LOCK) + LOCK.length()));
        return number < 0 ? Integer.MAX_VALUE : Math.min(number, Integer.MAX_VALUE);
    }

    private static boolean isContender(String child) {
        return CONTENDER.matcher(child).find();
    }

    private static String encode(String name) {
        byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
        StringBuilder segment = new StringBuilder(bytes.length + 16);
        boolean escapeFirst = name.equals(".") || name.equals("..") || name.equals("zookeeper");
        for (byte b : bytes) {
            if (isPlain(b) && !escapeFirst) {
                segment.append((char) b);
            } else {
                escapeFirst = false;
                segment.append('%').append(HEX.charAt(b >> 4 & 0xf)).append(HEX.charAt(b & 0xf));
            }
        }
        if (isContender(segment.toString())) {
            // Escapes the last digit: the digit d is %3d.
            segment.insert(segment.length() - 1, "%3");
        }
        return segment.length() <= MAX_SEGMENT_LENGTH ? segment.toString() : "~" + NameHashing.sha256Hex(name);
    }

    private static boolean isPlain(byte b) {
        return (b >= 'a' && b <= 'z')
                || (b >= 'A' && b <= 'Z')
                || (b >= '0' && b <= '9')
                || b == '-'
                || b == '_'
                || b == '.';
    }
}
