package dev.holdfast.lock.internal.engine.request;

import java.security.SecureRandom;
import java.util.Base64;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Generates owner IDs: 128 random bits for the client, a serial number for each acquisition, and the label. A reader's
 * serial number follows an {@code R}.
 */
public final class OwnerIds {
    private final AtomicLong serial = new AtomicLong();
    private final AtomicReference<@Nullable String> clientId = new AtomicReference<>();

    public long nextSerial() {
        return serial.incrementAndGet();
    }

    /** The result has at most 64 characters, unless the client makes more than 36^9 acquisitions. */
    public String ownerId(long serialNumber, String label, boolean shared) {
        String id = clientId() + (shared ? ".R" : ".") + Long.toString(serialNumber, Character.MAX_RADIX);
        return label.isEmpty() ? id : id + "." + label;
    }

    /**
     * The random part is generated at the first acquisition. Some platforms snapshot a process after startup and run
     * several copies of it, and those copies must not share an ID.
     */
    private String clientId() {
        if (clientId.get() == null) {
            clientId.compareAndSet(null, randomClientId());
        }
        return Objects.requireNonNull(clientId.get());
    }

    private static String randomClientId() {
        byte[] random = new byte[16];
        new SecureRandom().nextBytes(random);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(random);
    }
}
