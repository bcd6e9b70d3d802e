package dev.holdfast.lock.testing;

import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.spi.Tls;
import dev.holdfast.lock.testing.CertificateAuthority.Identity;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.X509KeyManager;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class TlsReloadTest {
    @TempDir
    Path dir = Path.of("");

    private static Tls tls(String query) {
        List<Option<?>> known = new ArrayList<>(Tls.OPTIONS);
        known.add(Tls.VERIFY_HOST);
        LockOptions.Reader in =
                LockOptions.parse("any://localhost?tls=true" + query).reader(known);
        Optional<Tls> tls = Tls.read(in);
        in.finish();
        return tls.orElseThrow();
    }

    private static Tls tls(Path authority, Identity identity) {
        return tls("&tls-ca=" + authority + "&tls-cert=" + identity.certificate() + "&tls-key=" + identity.key());
    }

    /** Connects once, and returns the name in the client's certificate. */
    private static String clientSeenBy(Tls server, Tls client) throws IOException {
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (SSLServerSocket listener = (SSLServerSocket)
                        server.context().getServerSocketFactory().createServerSocket(0, 1, loopback);
                Socket socket = client.context().getSocketFactory().createSocket(loopback, listener.getLocalPort())) {
            listener.setNeedClientAuth(true);
            CompletableFuture<String> seen = CompletableFuture.supplyAsync(() -> {
                try (SSLSocket accepted = (SSLSocket) listener.accept()) {
                    accepted.getOutputStream().write(1);
                    return accepted.getSession().getPeerPrincipal().getName();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
            assertThat(socket.getInputStream().read()).isEqualTo(1);
            return seen.join();
        }
    }

    @Test
    void eachHandshakeUsesTheLatestUsableFiles() throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(dir, "authority");
        CertificateAuthority stranger = CertificateAuthority.create(dir, "stranger");
        Identity files = authority.issue("first", "localhost");
        Identity second = authority.issueRsa("second", "localhost");
        Tls server = tls(authority.certificate(), second);
        Tls client = tls(stranger.certificate(), files);
        assertThatThrownBy(() -> clientSeenBy(server, client)).isInstanceOf(SSLException.class);

        Files.copy(authority.certificate(), stranger.certificate(), REPLACE_EXISTING);
        assertThat(clientSeenBy(server, client)).isEqualTo("CN=first");

        Files.copy(second.certificate(), files.certificate(), REPLACE_EXISTING);
        Files.delete(stranger.certificate());
        assertThat(clientSeenBy(server, client)).as("half a rotation").isEqualTo("CN=first");
        assertThatThrownBy(() -> tls(authority.certificate(), files)).hasMessageContaining("does not belong to");

        Files.copy(second.key(), files.key(), REPLACE_EXISTING);
        assertThat(clientSeenBy(server, client)).isEqualTo("CN=second");
    }

    @Test
    void oneFileCanContainTheCertificateAndTheKey() throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(dir, "authority");
        Identity identity = authority.issue("both", "localhost");
        Tls server = tls(authority.certificate(), identity);
        String certificate = Files.readString(identity.certificate());
        String key = Files.readString(identity.key());
        for (String content : List.of(certificate + key, key + certificate)) {
            Path both = Files.writeString(dir.resolve("combined.pem"), content);
            assertThat(clientSeenBy(server, tls(authority.certificate(), new Identity(both, both))))
                    .isEqualTo("CN=both");
        }
    }

    @Test
    @EnabledOnOs({OS.LINUX, OS.MAC})
    void aPipedKeyDoesNotStopTheReloadingOfItsCertificate() throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(dir, "authority");
        Identity identity = authority.issue("client", "localhost");
        Path pipe = dir.resolve("key-pipe");
        assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor())
                .isZero();
        new ProcessBuilder("cp", identity.key().toString(), pipe.toString()).start();
        Tls client = tls(authority.certificate(), new Identity(identity.certificate(), pipe));
        X509KeyManager keys = (X509KeyManager) client.identity().getKeyManagers()[0];

        Files.writeString(identity.certificate(), Files.readString(authority.certificate()), APPEND);
        assertThat(keys.getCertificateChain(keys.chooseClientAlias(new String[] {"EC"}, null, null)))
                .hasSize(2);
    }

    @Test
    void skippingTheHostNameNeedsAPrivateAuthority() {
        assertThatThrownBy(() -> tls("&tls-verify-host=false")).hasMessageContaining("needs tls-ca");
    }

    @Test
    void aProvidersOwnOptionOfThatNameKeepsItsMeaning() {
        List<Option<?>> known = new ArrayList<>(Tls.OPTIONS);
        known.add(Option.flag("tls-verify-host", true));
        LockOptions.Reader in = LockOptions.parse("any://localhost?tls=true&tls-verify-host=false")
                .reader(known);
        Optional<Tls> tls = Tls.read(in);
        in.finish();
        assertThat(tls.orElseThrow().verifiesHost()).isTrue();
    }

    @Test
    @EnabledOnOs({OS.LINUX, OS.MAC})
    void aKeyFromANamedPipeIsReadOnlyOnce() throws Exception {
        Identity files = CertificateAuthority.create(dir, "authority").issue("client", "localhost");
        String pipe = dir.resolve("pipe").toString();
        assertThat(new ProcessBuilder("mkfifo", pipe).start().waitFor()).isZero();
        Process writer = new ProcessBuilder("cp", files.key().toString(), pipe).start();
        Tls tls = tls("&tls-cert=" + files.certificate() + "&tls-key=" + pipe);
        assertThat(writer.waitFor()).isZero();

        X509KeyManager keys = (X509KeyManager) tls.identity().getKeyManagers()[0];
        assertThat(CompletableFuture.supplyAsync(() -> keys.getClientAliases("EC", null)))
                .succeedsWithin(Duration.ofSeconds(10))
                .isNotNull();
    }

    @Test
    void aGreetingSkipsTheHostNameLikeTheProvider() throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(dir, "authority");
        Tls server = tls(authority.certificate(), authority.issue("server", "another.name"));
        Tls client = tls("&tls-verify-host=false&tls-ca=" + authority.certificate());
        try (ServerSocket listener = server.context()
                        .getServerSocketFactory()
                        .createServerSocket(0, 1, InetAddress.getLoopbackAddress());
                SystemTime time = new SystemTime()) {
            CompletableFuture<Integer> greeting = CompletableFuture.supplyAsync(() -> {
                try (Socket accepted = listener.accept()) {
                    int first = accepted.getInputStream().read();
                    accepted.getOutputStream().write(1);
                    return first;
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
            List<InetSocketAddress> address = List.of((InetSocketAddress) listener.getLocalSocketAddress());
            long deadline = time.nanoTime() + Duration.ofSeconds(30).toNanos();
            client.greet(address, new byte[] {7}, List.of(), time, deadline);
            assertThat(greeting.join()).isEqualTo(7);
        }
    }

    @Test
    void filesCanBeginWithAByteOrderMark() throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(dir, "authority");
        Identity identity = authority.issue("marked", "localhost");
        for (Path file : List.of(authority.certificate(), identity.certificate(), identity.key())) {
            Files.writeString(file, "\uFEFF" + Files.readString(file));
        }
        // A chain that was concatenated from such files has a mark before each certificate.
        Files.writeString(identity.certificate(), Files.readString(authority.certificate()), APPEND);
        Tls tls = tls(authority.certificate(), identity);
        assertThat(clientSeenBy(tls, tls)).isEqualTo("CN=marked");
        X509KeyManager keys = (X509KeyManager) tls.identity().getKeyManagers()[0];
        assertThat(keys.getCertificateChain(keys.chooseClientAlias(new String[] {"EC"}, null, null)))
                .hasSize(2);
    }

    @Test
    void anIndentedCertificateInABundleIsRead() throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(dir, "authority");
        Identity identity = authority.issue("member", "localhost");
        Path bundle = Files.writeString(
                dir.resolve("bundle"),
                Files.readString(CertificateAuthority.create(dir, "other").certificate())
                        + Files.readString(authority.certificate()).indent(4));
        Tls tls = tls(bundle, identity);
        assertThat(clientSeenBy(tls, tls)).isEqualTo("CN=member");
    }

    @ParameterizedTest
    @ValueSource(strings = {"RSA", "EC"})
    void aKeyCanBeDerOrInItsAlgorithmsOwnForm(String algorithm) throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(dir, "authority");
        Identity old = authority.issue("old", "localhost");
        Identity renewed =
                algorithm.equals("RSA") ? authority.issueRsa("new", "localhost") : authority.issue("new", "localhost");
        Tls server = tls(authority.certificate(), old);
        byte[] pkcs8 =
                Base64.getMimeDecoder().decode(Files.readString(renewed.key()).replaceAll("-----.*-----", ""));
        String parameters = algorithm.equals("EC") ? pem("EC PARAMETERS", new byte[] {5, 0}) : "";
        String traditional = parameters + pem(algorithm + " PRIVATE KEY", unwrap(pkcs8));

        for (Path key : List.of(
                Files.write(dir.resolve("key.pk8"), pkcs8),
                Files.write(dir.resolve("key.der"), unwrap(pkcs8)),
                Files.writeString(dir.resolve("key.pem"), traditional))) {
            Identity files = new Identity(
                    Files.copy(old.certificate(), dir.resolve("tls.crt"), REPLACE_EXISTING),
                    Files.copy(old.key(), dir.resolve("tls.key"), REPLACE_EXISTING));
            Tls client = tls(authority.certificate(), files);
            Files.copy(key, files.key(), REPLACE_EXISTING);
            assertThatThrownBy(() -> tls(authority.certificate(), files))
                    .hasMessageContaining("the first certificate in");
            assertThat(clientSeenBy(server, client)).as("half a rotation").isEqualTo("CN=old");
            Files.copy(renewed.certificate(), files.certificate(), REPLACE_EXISTING);
            assertThat(clientSeenBy(server, client)).as(key.toString()).isEqualTo("CN=new");
        }

        Path both = Files.writeString(dir.resolve("both.pem"), traditional + Files.readString(renewed.certificate()));
        assertThat(clientSeenBy(server, tls(authority.certificate(), new Identity(both, both))))
                .isEqualTo("CN=new");

        for (String encrypted : List.of(
                pem("ENCRYPTED PRIVATE KEY", pkcs8),
                traditional.replaceFirst("KEY-----\n", "$0Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n"))) {
            Files.writeString(both, encrypted + Files.readString(renewed.certificate()));
            assertThatThrownBy(() -> tls(authority.certificate(), new Identity(both, both)))
                    .hasMessageContainingAll("no unencrypted", "PEM or DER", "PKCS #8", "-nocrypt");
        }
    }

    private static String pem(String label, byte[] der) {
        return "-----BEGIN " + label + "-----\n" + Base64.getMimeEncoder().encodeToString(der) + "\n-----END " + label
                + "-----\n";
    }

    /** Returns the key that follows the version and the algorithm in a PKCS #8 structure. */
    private static byte[] unwrap(byte[] pkcs8) {
        int algorithm = contentOf(pkcs8, 0) + 3;
        int key = contentOf(pkcs8, algorithm) + pkcs8[algorithm + 1];
        return Arrays.copyOfRange(pkcs8, contentOf(pkcs8, key), pkcs8.length);
    }

    private static int contentOf(byte[] der, int element) {
        return element + 2 + (der[element + 1] < 0 ? der[element + 1] & 0x7F : 0);
    }

    @Test
    void anEd25519KeyMatchesItsCertificate() throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(dir, "authority");
        Tls tls = tls(authority.certificate(), authority.issue("edwards", "localhost", "Ed25519", "+0d"));
        assertThat(clientSeenBy(tls, tls)).isEqualTo("CN=edwards");
    }
}
