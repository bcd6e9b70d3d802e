package dev.holdfast.lock.spi;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/**
 * The TLS options that all providers share, and the certificates and key loaded from the PEM files that they name.
 *
 * <p>Each full handshake reads the files again, so new connections use renewed certificates. While the files are
 * unusable, or the key does not belong to the certificate, handshakes use the previous content.
 *
 * <p>Instances are thread-safe. Messages never contain keys or passwords.
 */
public final class Tls {
    private static final Option<Boolean> TLS = Option.flag("tls", false);

    /** A PEM file with the CA certificates to trust instead of the JVM's trust store. */
    private static final Option<String> TLS_CA = Option.text("tls-ca", "");

    /** A PEM file with the client certificate, for servers that require one. */
    private static final Option<String> TLS_CERT = Option.text("tls-cert", "");

    /** A PEM or DER file with the unencrypted key of the client certificate. */
    private static final Option<String> TLS_KEY = Option.text("tls-key", "");

    /**
     * The options {@code tls}, {@code tls-ca}, {@code tls-cert} and {@code tls-key}, for inclusion in {@link
     * LockProvider#options()}.
     */
    public static final List<Option<?>> OPTIONS = List.of(TLS, TLS_CA, TLS_CERT, TLS_KEY);

    /**
     * The option {@code tls-verify-host}. If it is false, the server's certificate must come from {@code tls-ca} but may
     * have any name. A provider that honours {@link #verifiesHost()} lists it in addition to {@link #OPTIONS}.
     */
    public static final Option<Boolean> VERIFY_HOST = Option.flag("tls-verify-host", true);

    /** A resumed TLS session keeps its certificates, so a session may be resumed only for this long. */
    private static final int SESSION_SECONDS = 10;

    private final TrustManagerFactory trust;
    private final KeyManagerFactory identity;
    private final SSLContext context;
    private final boolean verifiesHost;

    private Tls(String authorities, String certificate, String key, boolean verifiesHost) throws IOException {
        this.verifiesHost = verifiesHost;
        try {
            trust = ReloadingTrust.factory(authorities);
            identity = ReloadingIdentity.factory(certificate, key);
            context = SSLContext.getInstance("TLS");
            context.init(identity.getKeyManagers(), trust.getTrustManagers(), null);
            context.getClientSessionContext().setSessionTimeout(SESSION_SECONDS);
        } catch (GeneralSecurityException e) {
            throw new IOException("the TLS files cannot be used: " + e.getMessage(), e);
        }
    }

    /**
     * Reads {@link #OPTIONS} and the files that they name, and records any problems in the reader. Blocks on file I/O.
     *
     * @return empty if TLS is disabled or there is a problem
     */
    public static Optional<Tls> read(LockOptions.Reader in) {
        boolean enabled = in.get(TLS);
        String authorities = in.get(TLS_CA);
        String certificate = in.get(TLS_CERT);
        String key = in.get(TLS_KEY);
        in.require(
                enabled || (authorities.isEmpty() && certificate.isEmpty() && key.isEmpty()),
                "tls-ca, tls-cert and tls-key need tls=true");
        in.require(certificate.isEmpty() == key.isEmpty(), "tls-cert and tls-key go together");
        boolean verifiesHost = !in.supports(VERIFY_HOST) || in.get(VERIFY_HOST);
        in.require(
                verifiesHost || !authorities.isEmpty(),
                "tls-verify-host=false needs tls-ca, or the client would accept any certificate of any public authority");
        if (!enabled || certificate.isEmpty() != key.isEmpty()) {
            return Optional.empty();
        }
        try {
            return Optional.of(new Tls(authorities, certificate, key, verifiesHost));
        } catch (IOException e) {
            in.require(false, String.valueOf(e.getMessage()));
            return Optional.empty();
        }
    }

    /** Returns a context with the configured trust and client certificate. The caller must verify host names. */
    public SSLContext context() {
        return context;
    }

    /** Returns whether the server's certificate must name the host that the client connects to. */
    public boolean verifiesHost() {
        return verifiesHost;
    }

    /** Returns the configured trust, for libraries that create their own context. */
    public TrustManagerFactory trust() {
        return trust;
    }

    /**
     * Returns the client certificate and key, for libraries that create their own context. The factory has no key if
     * none is configured.
     */
    public KeyManagerFactory identity() {
        return identity;
    }

    /**
     * Tests a TLS connection to all servers in parallel, and returns as soon as one responds. Use it with client
     * libraries that report a rejected certificate only as a timeout. Blocks at most until the deadline.
     *
     * @param greeting a first message that the server responds to; with TLS 1.3, a server reports a missing client
     *     certificate only after the handshake
     * @param protocols the protocols to offer through ALPN
     * @throws BackendException with the error of each server; the kind is REFUSED if any of them is a TLS error
     */
    public void greet(
            List<InetSocketAddress> servers, byte[] greeting, List<String> protocols, TimeSource time, long deadline)
            throws BackendException, InterruptedException {
        new Handshake(this, greeting, protocols, time, deadline).require(servers);
    }
}
