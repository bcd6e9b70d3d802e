package dev.holdfast.lock.spi;

import java.io.ByteArrayOutputStream;
import java.security.PublicKey;
import java.util.Arrays;

/** Converts an RSA key (PKCS #1) or an EC key (SEC 1) to PKCS #8, which is the form that the JDK reads. */
final class Pkcs8 {
    private static final int OCTET_STRING = 0x04;
    private static final int SEQUENCE = 0x30;
    /** In DER, a length from this value on follows a byte with this flag and the number of the length's bytes. */
    private static final int LONG_FORM = 0x80;

    private static final byte[] VERSION_0 = {0x02, 1, 0};

    private Pkcs8() {}

    /** Returns the sequence of the version, the public key's algorithm and the private key. */
    static byte[] wrap(byte[] privateKey, PublicKey publicKey) {
        return element(SEQUENCE, VERSION_0, algorithm(publicKey.getEncoded()), element(OCTET_STRING, privateKey));
    }

    /** Returns the first element of a SubjectPublicKeyInfo. For RSA and named curves, its length is one byte. */
    private static byte[] algorithm(byte[] publicKey) {
        int start = 2 + Math.max(0, Byte.toUnsignedInt(publicKey[1]) - LONG_FORM);
        return Arrays.copyOfRange(publicKey, start, start + 2 + Byte.toUnsignedInt(publicKey[start + 1]));
    }

    private static byte[] element(int tag, byte[]... parts) {
        int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(tag);
        if (length >= LONG_FORM) {
            int lengthBytes = Integer.BYTES - Integer.numberOfLeadingZeros(length) / Byte.SIZE;
            out.write(LONG_FORM | lengthBytes);
            for (int i = lengthBytes - 1; i > 0; i--) {
                out.write(length >> (i * Byte.SIZE));
            }
        }
        out.write(length);
        Arrays.stream(parts).forEach(out::writeBytes);
        return out.toByteArray();
    }
}
