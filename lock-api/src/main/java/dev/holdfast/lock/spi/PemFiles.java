package dev.holdfast.lock.spi;

import dev.holdfast.lock.internal.OptionFile;
import dev.holdfast.lock.internal.OptionFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses PEM files into key stores. Messages never contain keys. */
final class PemFiles {
    /** An encrypted key has another label, or headers before its Base64 text. */
    private static final Pattern KEY =
            Pattern.compile("-----BEGIN (?:RSA |EC )?PRIVATE KEY-----([A-Za-z0-9+/=\\s]+)-----END");

    private static final Pattern KEY_BLOCKS =
            Pattern.compile("(?s)-----BEGIN ([A-Z ]*PRIVATE KEY|EC PARAMETERS)-----.*?-----END \\1-----");
    private static final int MAX_FILE_BYTES = 10_000_000;
    /** The three bytes of the mark in UTF-8. */
    private static final String BYTE_ORDER_MARK = "\u00EF\u00BB\u00BF";

    private static final List<String> KEY_TYPES = List.of("RSA", "EC", "Ed25519");

    private PemFiles() {}

    /** The content of a file, with one character per byte. */
    record Pem(String file, String content) {
        @Override
        public String toString() {
            return file;
        }
    }

    /** A file, and what messages call it. Users sometimes give a key in place of a path. */
    record Source(OptionFile file, String shown) {
        static Source ofCertificates(String name) {
            return new Source(OptionFiles.named(name), name.contains("-----BEGIN") ? "a file named by PEM text" : name);
        }

        static Source ofKey(String name) {
            return new Source(OptionFiles.named(name), "the file of tls-key");
        }

        Pem read() throws IOException {
            try {
                return new Pem(shown, new String(file.read(MAX_FILE_BYTES), StandardCharsets.ISO_8859_1));
            } catch (IOException e) {
                throw new IOException("cannot read " + shown + ": it " + e.getMessage(), e);
            }
        }
    }

    static KeyStore emptyStore() throws GeneralSecurityException, IOException {
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        return store;
    }

    static KeyStore trustStore(Pem authorities) throws GeneralSecurityException, IOException {
        KeyStore store = emptyStore();
        for (Certificate authority : certificates(authorities)) {
            store.setCertificateEntry("authority-" + store.size(), authority);
        }
        return store;
    }

    /** Returns a store with one entry and an empty password. Fails if the key does not belong to the certificate. */
    static KeyStore identityStore(String alias, Pem certificate, Pem key) throws GeneralSecurityException, IOException {
        Certificate[] chain = certificates(certificate);
        PrivateKey privateKey = key(key, chain[0])
                .orElseThrow(
                        () -> new IOException("the file of tls-key has no unencrypted RSA, EC or Ed25519 key for the"
                                + " first certificate in " + certificate
                                + "; use that certificate's key as PEM or DER, in the format PKCS #8 (BEGIN PRIVATE KEY),"
                                + " PKCS #1 (BEGIN RSA PRIVATE KEY) or SEC 1 (BEGIN EC PRIVATE KEY)."
                                + " openssl pkcs8 -topk8 -nocrypt decrypts a key"));
        if (!belongTogether(privateKey, chain[0])) {
            throw new IOException(
                    "the key in the file of tls-key does not belong to the first certificate in " + certificate);
        }
        KeyStore store = emptyStore();
        store.setKeyEntry(alias, privateKey, new char[0], chain);
        return store;
    }

    private static boolean belongTogether(PrivateKey key, Certificate certificate) throws GeneralSecurityException {
        Signature signature = Signature.getInstance(
                switch (key.getAlgorithm()) {
                    case "RSA" -> "SHA256withRSA";
                    case "EC" -> "SHA256withECDSA";
                    default -> "Ed25519";
                });
        try {
            // On JDK 17, Ed25519 verifies no signature without a message.
            byte[] message = {0};
            signature.initSign(key);
            signature.update(message);
            byte[] signed = signature.sign();
            signature.initVerify(certificate.getPublicKey());
            signature.update(message);
            return signature.verify(signed);
        } catch (GeneralSecurityException otherTypeOrSize) {
            return false;
        }
    }

    private static Certificate[] certificates(Pem pem) throws IOException {
        // The factory misses a header behind a byte-order mark, which each part of a concatenated file can have.
        String unmarked = pem.content().replace(BYTE_ORDER_MARK + "-----BEGIN", "-----BEGIN");
        // The factory also skips an indented certificate without an error.
        String unindented = unmarked.replaceAll("(?m)^(?:" + BYTE_ORDER_MARK + ")?[ \\t]++(?=-----BEGIN)", "");
        // The file may contain the key too, which the factory would reject.
        String content = KEY_BLOCKS.matcher(unindented).replaceAll("");
        try {
            Certificate[] all = CertificateFactory.getInstance("X.509")
                    .generateCertificates(new ByteArrayInputStream(content.getBytes(StandardCharsets.ISO_8859_1)))
                    .toArray(Certificate[]::new);
            if (all.length > 0) {
                return all;
            }
        } catch (CertificateException e) {
            throw new IOException("there is no certificate in PEM form in " + pem, e);
        }
        throw new IOException("there is no certificate in PEM form in " + pem);
    }

    /** Reads a key in PEM or DER, either as PKCS #8 or in the own form of the certificate's algorithm. */
    private static Optional<PrivateKey> key(Pem pem, Certificate certificate) throws GeneralSecurityException {
        Matcher block = KEY.matcher(pem.content());
        byte[] der;
        try {
            der = block.find()
                    ? Base64.getMimeDecoder().decode(block.group(1))
                    : pem.content().getBytes(StandardCharsets.ISO_8859_1);
        } catch (IllegalArgumentException notBase64) {
            return Optional.empty();
        }
        for (byte[] pkcs8 : List.of(der, Pkcs8.wrap(der, certificate.getPublicKey()))) {
            for (String type : KEY_TYPES) {
                try {
                    return Optional.of(KeyFactory.getInstance(type).generatePrivate(new PKCS8EncodedKeySpec(pkcs8)));
                } catch (InvalidKeySpecException | IllegalArgumentException e) {
                    // Try the next key type.
                }
            }
        }
        return Optional.empty();
    }
}
