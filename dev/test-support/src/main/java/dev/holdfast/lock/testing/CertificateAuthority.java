package dev.holdfast.lock.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/** A certificate authority for TLS tests. It uses the JDK's keytool and writes PEM files to one directory. */
public final class CertificateAuthority {
    private static final String PASSWORD = "changeit";

    private final Path directory;
    private final String name;
    private final Path certificate;

    /**
     * The TLS identity of a server or client.
     *
     * @param certificate the certificate file
     * @param key the unencrypted PKCS #8 key file
     */
    public record Identity(Path certificate, Path key) {}

    private CertificateAuthority(Path directory, String name) {
        this.directory = directory;
        this.name = name;
        certificate = generate(name, "EC", "-ext", "bc:c").certificate();
    }

    /**
     * Creates an authority.
     *
     * @param directory the directory for its files and those that it issues
     * @param name its common name, unique within the directory
     */
    public static CertificateAuthority create(Path directory, String name) {
        return new CertificateAuthority(directory, name);
    }

    /** Returns the authority's certificate file, for trust stores. */
    public Path certificate() {
        return certificate;
    }

    /**
     * Issues a certificate with an EC key, valid for two days.
     *
     * @param name the common name, unique within the directory
     * @param host the DNS name in the certificate
     */
    public Identity issue(String name, String host) {
        return issue(name, host, "EC", "+0d");
    }

    /** Like {@link #issue(String, String)}, with an RSA key. */
    public Identity issueRsa(String name, String host) {
        return issue(name, host, "RSA", "+0d");
    }

    /** Like {@link #issue(String, String)}, but the certificate has expired. */
    public Identity issueExpired(String name, String host) {
        return issue(name, host, "EC", "-10d");
    }

    Identity issue(String subject, String host, String algorithm, String start) {
        return generate(
                subject, algorithm, "-signer", name, "-ext", "SAN=dns:" + host, "-startdate", start, "-validity", "2");
    }

    /** Uses a single keytool call and JKS, because PKCS12 takes 50% longer to protect these throwaway keys. */
    private Identity generate(String subject, String algorithm, String... extraArguments) {
        Path store = directory.resolve(name + ".jks");
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString(),
                "-J-XX:TieredStopAtLevel=1",
                "-genkeypair",
                "-keyalg",
                algorithm,
                "-dname",
                "CN=" + subject,
                "-alias",
                subject,
                "-keystore",
                store.toString(),
                "-storetype",
                "JKS",
                "-storepass",
                PASSWORD));
        command.addAll(List.of(extraArguments));
        run(command);
        try (InputStream in = Files.newInputStream(store)) {
            KeyStore loaded = KeyStore.getInstance("JKS");
            loaded.load(in, PASSWORD.toCharArray());
            return new Identity(
                    write(
                            subject + ".crt",
                            "CERTIFICATE",
                            loaded.getCertificate(subject).getEncoded()),
                    write(
                            subject + ".key",
                            "PRIVATE KEY",
                            loaded.getKey(subject, PASSWORD.toCharArray()).getEncoded()));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Path write(String file, String type, byte[] content) throws IOException {
        String text = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content);
        return Files.writeString(
                directory.resolve(file), "-----BEGIN " + type + "-----\n" + text + "\n-----END " + type + "-----\n");
    }

    private static void run(List<String> command) {
        try {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            process.getOutputStream().close();
            byte[] output = process.getInputStream().readAllBytes();
            assertThat(process.onExit().join().exitValue())
                    .as(new String(output, UTF_8))
                    .isZero();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
